// Rotating samples. A suite that has too many variants for one run tests the sample of a *turn*,
// and the same turn always runs the same ones. The gate runs turn 0, each extended run draws a new
// one, and the soak runs all variants.
#pragma once

#include "sidecar/base/environment.hpp"
#include "tests/harness/soak.hpp"

#include <cstddef>
#include <iterator>
#include <string>
#include <vector>

namespace harness {

// HOT_BACKUP_TEST_TURN, or else 0. tests/watched.sh prints it.
inline std::size_t turn() {
    return std::stoul(hot_backup::environment_value("HOT_BACKUP_TEST_TURN").value_or("0"));
}

// Whether variant number `index` runs, if each turn runs one in `period`.
inline bool has_turn(std::size_t index, std::size_t period) {
    return is_soak() || index % period == turn() % period;
}

// The variants that run, if each turn runs one in `period`. Consecutive turns cover all.
template <typename Variants>
auto sample_of(const Variants& variants, std::size_t period) {
    std::vector<std::iter_value_t<decltype(std::begin(variants))>> sample;
    std::size_t index = 0;
    for (const auto& variant : variants) {
        if (has_turn(index++, period)) {
            sample.push_back(variant);
        }
    }
    return sample;
}

}  // namespace harness
