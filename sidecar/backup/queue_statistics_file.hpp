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
    using OwnCounts = std::map<QueueName, std::optional<std::uint64_t>>;

    // Records the current time as the time of the count.
    QueueStatisticsFile() { totals_.counted = now(); }

    void add(const QueueStatistics& queue);
    // A queue's entry, added if it is new. Only for fields that are not part of the totals.
    QueueStatistics& of(const QueueName& name);
    // The sum of these counts, and of the statistics of all other durable queues. None if a queue
    // has neither.
    std::optional<std::uint64_t> total_with(OwnCounts counts) const;
    const MessageTotals& totals() const noexcept { return totals_; }
    // Also sets `summary.messages`, for which `summary.counts` must be known, and adds the
    // non-durable queues to `summary.coverage`.
    void write(BackupWriter& writer, Summary& summary) const;

private:
    // Sorted, so that unchanged parts of the file are deduplicated.
    std::map<QueueName, QueueStatistics> queues_;
    MessageTotals totals_;
    std::uint64_t non_durable_messages_ = 0;
    std::uint64_t in_transit_ = 0;
    std::uint64_t uncounted_non_durable_ = 0;
};

}  // namespace hot_backup
