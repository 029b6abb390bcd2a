#include "sidecar/repository/maintenance/manual_backup.hpp"

#include <algorithm>

namespace hot_backup {

bool is_manual(const BackupSummary& summary) {
    return std::ranges::contains(summary.log, manual_event, &LogEvent::event);
}

std::optional<Timestamp> kept_until(const BackupSummary& summary) {
    if (!is_manual(summary)) {
        return std::nullopt;
    }
    // Not from the instant: that of a stopped node's backup is when the node stopped.
    return summary.finished + std::chrono::weeks(1);
}

}  // namespace hot_backup
