#include "sidecar/backup/queue_statistics_file.hpp"

#include "sidecar/repository/stored_statistics.hpp"

namespace hot_backup {

void QueueStatisticsFile::add(const QueueStatistics& queue) {
    queues_[{queue.vhost, queue.name}] = queue;
    totals_.queues += queue.ready || queue.unacknowledged ? 1U : 0U;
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
    // Without queues there are no messages; if no queue was counted, the total is unknown.
    if (totals_.queues > 0 || summary.counts.queues == 0) {
        summary.messages = totals_;
    }
}

}  // namespace hot_backup
