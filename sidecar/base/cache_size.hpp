// Cache size: lets a test shrink the read caches, so that a small backup behaves like a large one.
#pragma once

#include "sidecar/base/environment.hpp"

#include <algorithm>
#include <cstdint>

namespace hot_backup {

// Returns `bytes`, divided by HOT_BACKUP_TEST_CACHE_DIVISOR if that is set.
inline std::uint64_t cache_size(std::uint64_t bytes) {
    static const std::uint64_t divisor = std::strtoull(
        environment_value("HOT_BACKUP_TEST_CACHE_DIVISOR").value_or("1").c_str(), nullptr, 10);
    return bytes / std::max<std::uint64_t>(divisor, 1);
}

}  // namespace hot_backup
