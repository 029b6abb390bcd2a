#include "sidecar/repository/maintenance/log_window.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Visits the backups of one node and timeline, newest first.
class LogWindow {
public:
    LogRole visit(const BackupOrigin& backup, Timestamp time) {
        if (const auto& slice = backup.message_log) {
            keep_ = std::min(keep_, slice->keep);
            if (time - backup.instant < keep_) {
                start_ = slice->from;
                return LogRole::slice;
            }
        }
        if (start_ == Timestamp::max()) {
            return LogRole::none;
        }
        // A slice spans the backups that failed to store one.
        if (backup.message_log || backup.instant <= start_) {
            start_ = Timestamp::max();
        }
        return LogRole::start;
    }

private:
    std::chrono::seconds keep_ = std::chrono::seconds::max();
    Timestamp start_ = Timestamp::max();  // of the oldest slice, until its predecessor is found
};

}  // namespace

std::vector<LogRole> log_roles(const std::vector<const BackupOrigin*>& backups, Timestamp time) {
    std::vector<LogRole> roles(backups.size(), LogRole::none);
    if (!backups.empty() && backups.back()->message_log) {
        roles.back() = LogRole::start;
    }
    std::map<std::pair<std::string_view, std::string_view>, LogWindow> windows;
    for (std::size_t index = backups.size(); index-- > 0;) {
        const BackupOrigin& backup = *backups[index];
        if (backup.offline) {
            continue;
        }
        for (const auto& [node, stamp] : backup.nodes) {
            const LogRole role = windows[{backup.timeline, node}].visit(backup, time);
            if (role != LogRole::none && roles[index] != LogRole::slice) {
                roles[index] = role;
            }
        }
    }
    return roles;
}

}  // namespace hot_backup
