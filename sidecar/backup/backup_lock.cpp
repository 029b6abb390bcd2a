#include "sidecar/backup/backup_lock.hpp"

namespace hot_backup {

std::unique_ptr<Lock> take_backup_lock(const Repository& repository, const BackupRequest& request,
                                       bool is_manual, CreationLog& log,
                                       const std::function<void(std::chrono::milliseconds)>& wait) {
    std::optional<CreationLog::Clock::time_point> begin;
    auto lock = wait_for_lock(
        repository.file_system(), repository.directory(),
        is_manual ? "create" : scheduled_command("create"), request.lock_patience,
        [&](std::chrono::milliseconds pause, const Error& locked) {
            if (!begin) {
                begin = CreationLog::Clock::now();
                log.waiting(locked);
            }
            wait(pause);
        },
        request.part ? request.part->cluster_backup : std::string(),
        request.part ? std::optional(request.part->lock_share) : std::nullopt);
    if (begin) {
        log.waited(*begin);
    }
    return lock;
}

}  // namespace hot_backup
