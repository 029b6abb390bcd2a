// `sh tests/run.sh --soak` runs more rounds and variants than continuous integration has time for.
#pragma once

#include "sidecar/base/environment.hpp"

namespace harness {

inline bool is_soak() {
    return hot_backup::environment_value("HOT_BACKUP_SOAK").has_value();
}

}  // namespace harness
