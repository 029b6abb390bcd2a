// Log window: which backups the message log needs, according to the `keep` that slices record.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

enum class LogRole {
    none,
    slice,  // its slice is within `keep`
    start,  // it precedes such a slice, or the next one: a replay starts from it
};

// One role for each of the backups, which are of one lineage and oldest first. A lower `keep` in a
// later slice of the same node and timeline applies to the earlier ones.
std::vector<LogRole> log_roles(const std::vector<const BackupOrigin*>& backups, Timestamp time);

}  // namespace hot_backup
