#include "sidecar/backup/queue_statistics_file.hpp"

#include "sidecar/repository/stored_statistics.hpp"

namespace hot_backup {

void QueueStatisticsFile::add(const QueueStatistics& queue) {
    totals_.queues += queue.ready || queue.unacknowledged ? 1U : 0U;
    if (queue.non_durable) {
        non_durable_messages_ += queue.ready.value_or(0) + queue.unacknowledged.value_or(0);
        uncounted_non_durable_ += queue.ready ? 0U : 1U;
        return;
    }
    queues_[{queue.vhost, queue.name}] = queue;
    totals_.ready += queue.ready.value_or(0);
    totals_.unacknowledged += queue.unacknowledged.value_or(0);
    totals_.bytes += queue.bytes.value_or(0);
}

QueueStatistics& QueueStatisticsFile::of(const QueueName& name) {
    auto& queue = queues_[name];
    queue.vhost = name.vhost;
    queue.name = name.name;
    return queue;
}

void QueueStatisticsFile::write(BackupWriter& writer, Summary& summary) const {
    auto file = writer.add_file(std::string(statistics_path), "statistics");
    for (const auto& [name, queue] : queues_) {
        file.append(to_line(queue));
    }
    file.close();
    if (summary.coverage) {
        summary.coverage->non_durable = non_durable_messages_;
        summary.coverage->uncounted_queues += uncounted_non_durable_;
    }
    // Without queues there are no messages; if no queue was counted, the total is unknown.
    if (totals_.queues > 0 || summary.counts.queues == 0) {
        summary.messages = totals_;
    }
}

}  // namespace hot_backup
