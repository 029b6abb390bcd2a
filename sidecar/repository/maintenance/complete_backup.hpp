// Complete backup: finds the backup that still has what a later one omits.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// The hint for a restore from a backup that lacks nodes, or messages that were requested.
// It names the last earlier backup that omits nothing, from which the stated loss has counted.
std::string omitted_messages_hint(const Repository& repository, const std::string& backup_id);

}  // namespace hot_backup
