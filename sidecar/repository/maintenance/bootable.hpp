// Bootable backups: the check before a backup is booted or restored as a node. A backup that was
// made from a stopped node's files without a boot allows neither.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// Error failed: gives the reason, and names the node's newest bootable backup.
void require_bootable(const Repository& repository, const std::string& backup_id,
                      const Summary& summary);

// For a backup that is not bootable, and so has few definitions: a warning that names the command
// which restores those of the node's newest bootable backup. Nothing if there is none.
std::optional<std::string> advise_on_definitions(const Repository& repository,
                                                 const std::string& backup_id);

}  // namespace hot_backup
