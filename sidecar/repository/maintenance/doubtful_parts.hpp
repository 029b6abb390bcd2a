// Parts in doubt: parts whose cluster manifest is not in their repository.
//
// The coordinator publishes the cluster manifest in its own repository first. So where all nodes
// write to one repository, a missing manifest means that the backup failed. Anywhere else,
// including a copy, the parts may belong to a backup that exists.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Includes the parts of a cluster backup that is still running.
PartsByCluster parts_in_doubt(const Repository& repository);

using BackupFilter = std::function<bool(const std::string& id)>;

// The IDs of failed cluster backups whose parts may be deleted, oldest first. A later complete
// backup of the same data must have been written entirely to this repository. The same must hold
// for the preceding backup. To delete them, the caller must have held the Lock since before this
// call. With `in_scope`, it must accept the IDs of both backups.
std::vector<std::string> failed_cluster_backups(const Repository& repository,
                                                const BackupFilter& in_scope = {});

}  // namespace hot_backup
