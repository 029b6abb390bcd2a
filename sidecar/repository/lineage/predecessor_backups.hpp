// Predecessor backups: what a repository still has of the brokers that a recovery has replaced.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

struct PredecessorBackups {
    std::size_t count = 0;
    const BackupOrigin* last = nullptr;
};

// Of each broker that the broker of `successor` has replaced, the last one first. Only backups in
// the period count. It points into the origins.
std::vector<PredecessorBackups> backups_of_predecessors(const std::vector<BackupOrigin>& origins,
                                                        const BackupOrigin& successor,
                                                        Timestamp since,
                                                        Timestamp until = Timestamp::max());

}  // namespace hot_backup
