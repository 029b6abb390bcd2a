// Parent repair: gives the damaged packs of earlier backups the bytes that the nodes still have.
// The new backup is intact either way, so a failure is a warning.
#pragma once

#include "sidecar/backup/parent_backup.hpp"
#include "sidecar/repository/maintenance/repair.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

namespace hot_backup {

struct RepairContext {
    const Repository& repository;
    const Lock& lock;
    Poll poll;
    std::vector<std::string>& warnings;
};

// Call it when the backup is published, in a cluster by all parts.
void repair_parents(const RepairContext& context, const ParentBackup& parent,
                    const BackupWriter& published);

}  // namespace hot_backup
