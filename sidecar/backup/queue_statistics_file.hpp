// Queue statistics file: collects how many messages each queue has, for `show`, and their totals,
// for `list`. docs/internals/format.md, "statistics/queues".
#pragma once

#include "sidecar/definitions/queue_statistics.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

#include <map>
#include <string>

namespace hot_backup {

class QueueStatisticsFile {
public:
    // The time of the count is that of the construction.
    QueueStatisticsFile() { totals_.counted = now(); }

    void add(const QueueStatistics& queue);
    // For fields that are not part of the totals. Adds the queue if it is new.
    QueueStatistics& of(const QueueName& name);
    const MessageTotals& totals() const noexcept { return totals_; }
    // Also sets `summary.messages`, for which `summary.counts` must be known.
    void write(BackupWriter& writer, Summary& summary) const;

private:
    // In the same order each time, so that what has not changed is stored once.
    std::map<QueueName, QueueStatistics> queues_;
    MessageTotals totals_;
};

}  // namespace hot_backup
