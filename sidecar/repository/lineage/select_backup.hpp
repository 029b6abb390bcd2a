// Backup selection: resolves an ID, `latest`, --at, --tag and --source to one backup.
#pragma once

#include "sidecar/repository/lineage/backup_choice.hpp"

#include <functional>

namespace hot_backup {

struct BackupSelector {
    std::string id = "latest";  // or a unique prefix
    std::optional<Timestamp> moment = {};
    std::string source = {};
    std::vector<std::string> tags = {};
    // These may contact a node, and are called only if the result depends on them.
    std::function<RestoreDestination()> destination = {};
    std::function<NodeState(const std::vector<BackupOrigin>&)> acting_node = {};
};

// `chosen` and `candidates` point into `origins`, which are read only for `latest`.
struct BackupSelection : BackupChoice {
    std::string id;  // empty: there are several candidates, or no backup is as old as the moment
    std::vector<UnreadableBackup> passed_over;  // these may be better matches
    std::shared_ptr<const RepositoryOrigins> origins;
};

// Error not_found: no backup has the ID, source or tags; usage: the ID is ambiguous, or belongs to
// another source; damaged: the tags may select a backup that cannot be read.
BackupSelection select_backup(const Repository& repository, const BackupSelector& wanted,
                              BackupPurpose purpose);

// Error not_found: `source` is not empty, and matches no backup.
void require_source(const Repository& repository, const std::vector<BackupOrigin>& origins,
                    const std::string& source);

}  // namespace hot_backup
