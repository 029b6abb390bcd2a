// Backup lock: nodes that share a repository write one after the other, except for the parts of one
// cluster backup.
#pragma once

#include "sidecar/backup/backup.hpp"
#include "sidecar/backup/creation_log.hpp"

#include <memory>

namespace hot_backup {

// Calls `wait` to sleep between attempts. Throws Error (locked) after `request.lock_patience`.
std::unique_ptr<Lock> take_backup_lock(const Repository& repository, const BackupRequest& request,
                                       bool is_manual, CreationLog& log,
                                       const std::function<void(std::chrono::milliseconds)>& wait);

}  // namespace hot_backup
