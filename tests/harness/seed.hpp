// The seed of a randomized test. It is fixed outside the soak, so that every run tests the same.
#pragma once

#include "sidecar/base/environment.hpp"
#include "tests/harness/soak.hpp"

#include <cstdint>
#include <iostream>
#include <random>
#include <string>

namespace harness {

// HOT_BACKUP_SEED, or else 1. With HOT_BACKUP_SOAK each process draws a new seed and prints it.
inline std::uint32_t seed() {
    static const std::uint32_t value = []() -> std::uint32_t {
        if (const auto given = hot_backup::environment_value("HOT_BACKUP_SEED")) {
            return static_cast<std::uint32_t>(std::stoul(*given));
        }
        if (!is_soak()) {
            return 1;
        }
        const std::uint32_t drawn = std::random_device()();
        std::cerr << "HOT_BACKUP_SEED=" << drawn << '\n';
        return drawn;
    }();
    return value;
}

}  // namespace harness
