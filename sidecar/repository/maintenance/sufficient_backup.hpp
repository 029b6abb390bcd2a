// Sufficient backup: the one that `latest` or a time stands for if the newest lacks a part that the
// request needs. docs/reference/clusters.md, "Incomplete copies".
#pragma once

#include "sidecar/repository/lineage/select_backup.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

namespace hot_backup {

// Whether a request can do without a backup's unavailable parts. Error usage: the request does not
// apply to that backup.
using PartsSuffice = std::function<bool(const BackupSet&)>;

bool has_all_parts(const BackupSet& backup);

// Goes back from `selection.chosen` to the first backup that suffices, but not past a complete one.
// If none does, an earlier backup is returned only if it has the same parts and more.
const BackupOrigin& find_sufficient_backup(const std::vector<Repository>& repositories,
                                           const BackupSelection& selection,
                                           const BackupSelector& wanted,
                                           const PartsSuffice& suffice);

}  // namespace hot_backup
