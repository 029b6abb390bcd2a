// Seeded choices. Only the test's thread draws, so a seed always gives the same steps.
#pragma once

#include "tests/harness/seed.hpp"

#include <algorithm>
#include <random>
#include <vector>

namespace ordinary {

class Dice {
public:
    std::size_t below(std::size_t limit) { return engine_() % limit; }
    bool one_in(std::size_t chances) { return below(chances) == 0; }

    template <class Item>
    std::vector<Item> shuffled(std::vector<Item> items) {
        std::ranges::shuffle(items, engine_);
        return items;
    }

private:
    std::mt19937 engine_{harness::seed()};
};

}  // namespace ordinary
