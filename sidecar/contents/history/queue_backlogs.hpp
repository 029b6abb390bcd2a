// Queue backlogs: the messages that a queue has lost if it is nearly empty now.
//
// Backups do not record why a queue became empty. A backlog is therefore left out if it looks like
// the work of consumers: it was already shrinking fast, or similar ones vanished twice before.
#pragma once

#include "sidecar/contents/history/backup_sampler.hpp"

namespace hot_backup {

struct QueueBacklog {
    StoredQueue queue;
    const BackupOrigin* backup = nullptr;  // the last backup that contains the backlog
    std::uint64_t lost_below = 0;          // it is lost if the live queue has fewer messages
    bool is_standing = false;              // too large and too old to be messages in transit
};

// For each queue of the newest backup: the last backlog that vanished within a day before it, then
// its current backlog. Throws only Error interrupted.
std::vector<QueueBacklog> find_queue_backlogs(const BackupSeries& series);

}  // namespace hot_backup
