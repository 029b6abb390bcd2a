// The release build runs every seed and position of an exhaustive test. Sanitizers make each run
// many times slower, so that build takes a sample, except in the soak. The sample depends on the
// turn, so that consecutive turns cover all positions.
#pragma once

#include "tests/harness/rotation.hpp"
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

// The step of an exhaustive loop, whose sample is one position in `period`.
inline unsigned stride(unsigned period) {
    return is_enabled() ? period : 1;
}

// How many positions that loop skips at its start.
inline unsigned offset(unsigned period) {
    return static_cast<unsigned>(harness::turn() % stride(period));
}

// For loops with uneven steps: whether position number `index` runs.
inline bool includes(unsigned index, unsigned period) {
    return index % stride(period) == offset(period);
}

}  // namespace sampling
