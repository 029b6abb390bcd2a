// Newest backup: finds the last good backup of a repository, for `check` and `status`.
#pragma once

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/lineage.hpp"

namespace hot_backup {

struct NewestBackup {
    // The newest one that is readable and has failed neither a verification nor a drill.
    std::optional<BackupOrigin> good;
    bool verified = false;
    std::vector<std::string> bad;  // the IDs of newer ones, newest first
};

// Among the backups that contain `node`; among all if it is empty. Reads no backup data.
NewestBackup find_newest_backup(const Repository& repository, const std::string& node);

// "20261122T073241.512Z of rabbit@a, 3 h old, verified". There is a good one.
std::string describe_newest(const NewestBackup& newest);

}  // namespace hot_backup
