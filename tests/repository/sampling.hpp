// The release build runs every seed and position of an exhaustive test. Sanitizers make each run
// many times slower, so that build takes a sample, except in the soak.
#pragma once

#include "tests/harness/soak.hpp"

namespace sampling {

#ifdef HOT_BACKUP_SANITIZE
inline constexpr bool is_sanitized = true;
#else
inline constexpr bool is_sanitized = false;
#endif

inline bool is_enabled() {
    return is_sanitized && !harness::is_soak();
}

// The step of an exhaustive loop.
inline unsigned stride(unsigned when_sampling) {
    return is_enabled() ? when_sampling : 1;
}

}  // namespace sampling
