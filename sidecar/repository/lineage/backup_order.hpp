// Backup order: sorts backups by the age of their data. docs/internals/format.md, "Order".
//
// Neither IDs nor timestamps give that order: a clock may have been wrong, and a new backup may be
// made from old files. Live backups are ordered by their sequence numbers, and offline backups are
// placed among them.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

// Oldest first. Sets the `sequence` of offline backups.
void sort_by_data(std::vector<BackupOrigin>& origins);

}  // namespace hot_backup
