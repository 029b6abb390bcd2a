// Consumed queues: those whose messages went to consumers when the backup was made, unlike delay
// queues, whose messages only expire.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

#include <optional>
#include <set>

namespace hot_backup {

class ConsumedQueues {
public:
    // The backup outlives it. Most restores need no answer, so the first question reads the backup.
    explicit ConsumedQueues(const BackupSet& backup) : backup_(backup) {}

    // Whether consumers held messages of the queue, or had acknowledged some since a node started.
    // Corrupt statistics prove nothing.
    bool contains(const QueueName& queue);

private:
    const BackupSet& backup_;
    std::optional<std::set<QueueName>> queues_;
};

}  // namespace hot_backup
