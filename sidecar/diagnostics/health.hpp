// Health: the answer of the health route. It applies the rules of `check` to one node's verified
// backups, or to its standby.
#pragma once

#include "sidecar/base/json.hpp"

namespace hot_backup {

// `request` is from rabbit_hot_backup_health. Returns the `status`, which is ok, degraded or
// failed, and its `reason`.
OrderedJson judge_health(const Json& request);

}  // namespace hot_backup
