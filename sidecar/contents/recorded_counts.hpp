// Recorded counts: what the queues of a backup counted themselves, from all of its nodes.
#pragma once

#include "sidecar/definitions/queue_statistics.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

#include <map>

namespace hot_backup {

class RecordedCounts {
public:
    RecordedCounts() = default;
    // Errors as of read_statistics().
    explicit RecordedCounts(const BackupSet& backup);

    // Without any number if the backup records none.
    const QueueStatistics& of(const QueueName& queue) const;

private:
    std::map<QueueName, QueueStatistics> queues_;
};

}  // namespace hot_backup
