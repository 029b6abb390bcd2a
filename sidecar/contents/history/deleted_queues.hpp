// Deleted queues: those that earlier backups of a broker have and its newest backup lacks.
#pragma once

#include "sidecar/contents/history/backup_sampler.hpp"

namespace hot_backup {

struct LastSeenQueue {
    StoredQueue queue;
    const BackupOrigin* backup = nullptr;  // the last backup that contains the queue
};

struct DeletedQueues {
    std::vector<LastSeenQueue> queues;  // the most recently seen first, then by name
    std::vector<UnreadableBackup> unreadable;
    std::size_t unread = 0;  // backups that the budget did not reach
};

// "Newest" is the newest that can be read. `with_newest` adds its queues, for a caller that knows
// which of them the broker still has. Throws only Error interrupted.
DeletedQueues find_deleted_queues(const BackupSeries& series, bool with_newest);

}  // namespace hot_backup
