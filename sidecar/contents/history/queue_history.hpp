// Queue history: the depth of one queue across a broker's backups, and where it lost messages.
//
// Depths start as the numbers that the backups record. Those may be the broker's statistics, which
// lag by seconds: a backup taken just after a purge still has the old number. So the backups on
// both sides of a fall are counted first, in the queue's files, which may move the fall; the backup
// that a fall recommends has the messages. Counts from files are never cached.
#pragma once

#include "sidecar/contents/history/queue_losses.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

namespace hot_backup {

struct QueueDepth {
    const BackupOrigin* backup = nullptr;
    std::optional<StoredQueue> queue = {};  // none: the backup does not have it
    bool damaged = false;                   // by its last verification, or in the queue's files
    bool is_node_absent = false;  // the queue existed, but the backup has none of its nodes
};

// The queue was deleted, or lost messages by the rule of queue_losses.hpp. The fields index
// QueueHistory::depths.
struct QueueFall {
    std::size_t before = 0;
    std::size_t after = 0;
    std::size_t restore_from = 0;  // `before`, or an earlier one if that is damaged or incomplete
};

struct QueueHistory {
    std::optional<QueueName> queue;   // none: no backup that was read has it
    std::string similar;              // if not found: a suggested name, or empty
    std::vector<QueueDepth> depths;   // oldest first, from the first backup that has the queue
    std::vector<QueueFall> falls;     // oldest first
    std::size_t last_restorable = 0;  // the last depth with the queue and, if possible, its parts
    LiveLimits limits;                // for the backlog in the last depth
    std::vector<UnreadableBackup> unreadable;
    std::size_t unread = 0;  // backups that the budget did not reach
};

// Reads the history of the first of `names` found in any backup. Throws only Error interrupted.
QueueHistory read_queue_history(const BackupSeries& series, const std::vector<QueueName>& names);

}  // namespace hot_backup
