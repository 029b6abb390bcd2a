// The release build runs every seed and position of an exhaustive test. Sanitizers make each run
// many times slower, so that build takes a sample, except in the soak.
#pragma once

#include "tests/harness/soak.hpp"

namespace sampling {

inline bool is_enabled() {
#ifdef HOT_BACKUP_SANITIZE
    return !harness::is_soak();
#else
    return false;
#endif
}

// The step of an exhaustive loop.
inline unsigned stride(unsigned when_sampling) {
    return is_enabled() ? when_sampling : 1;
}

}  // namespace sampling
