// Emptied queues: the backlogs that queues have lost, unless the live queues have them.
#pragma once

#include "sidecar/contents/history/queue_losses.hpp"

namespace hot_backup {

struct QueueBacklog {
    StoredQueue queue;                     // with the size of the backlog
    const BackupOrigin* backup = nullptr;  // the last backup that contains the backlog
    LiveLimits limits;
};

// For each queue of the newest backup: its last loss within a day before it, unless the queue has
// gained as many messages since; then its current backlog. Throws only Error interrupted.
std::vector<QueueBacklog> find_queue_backlogs(const BackupSeries& series);

}  // namespace hot_backup
