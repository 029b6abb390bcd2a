// The seed of a randomized test. It is fixed outside the soak, so that every run tests the same.
#pragma once

#include "sidecar/base/environment.hpp"
#include "tests/harness/soak.hpp"

#include <cstdint>
#include <iostream>
#include <random>
#include <string>

namespace harness {

// HOT_BACKUP_SEED, or else 1. With HOT_BACKUP_SOAK each process draws a new seed. It is printed.
inline std::uint32_t seed() {
    static const std::uint32_t value = [] {
        std::uint32_t chosen = 1;
        if (const auto given = hot_backup::environment_value("HOT_BACKUP_SEED")) {
            chosen = static_cast<std::uint32_t>(std::stoul(*given));
        } else if (is_soak()) {
            chosen = std::random_device()();
        }
        std::cerr << "HOT_BACKUP_SEED=" << chosen << '\n';
        return chosen;
    }();
    return value;
}

}  // namespace harness
