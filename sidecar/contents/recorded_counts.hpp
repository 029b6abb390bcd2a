// Recorded counts: the message counts that a backup's queues reported, from all of its nodes.
#pragma once

#include "sidecar/definitions/queue_statistics.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

#include <map>

namespace hot_backup {

class RecordedCounts {
public:
    RecordedCounts() = default;
    // Throws like read_statistics().
    explicit RecordedCounts(const BackupSet& backup);

    // Returns empty statistics if the backup records none for the queue.
    const QueueStatistics& of(const QueueName& queue) const;

private:
    std::map<QueueName, QueueStatistics> queues_;
};

}  // namespace hot_backup
