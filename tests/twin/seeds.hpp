// Each turn has its own seeds, and each soak new ones.
#pragma once

#include "tests/harness/rotation.hpp"
#include "tests/harness/seed.hpp"

#include <numeric>

namespace twin {

inline std::vector<std::uint32_t> seeds_of_turn(std::size_t count) {
    std::vector<std::uint32_t> seeds(count);
    std::iota(seeds.begin(), seeds.end(),
              harness::seed() + static_cast<std::uint32_t>(harness::turn() * count));
    return seeds;
}

}  // namespace twin
