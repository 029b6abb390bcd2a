#include "sidecar/backup/queue_statistics_file.hpp"

#include "sidecar/repository/stored_statistics.hpp"

namespace hot_backup {
namespace {

// Requests and replies are in a queue for a moment. The limits allow for a few concurrent callers,
// and for a usual prefetch count.
bool is_only_in_transit(const QueueStatistics& queue) {
    constexpr std::uint64_t most_ready = 10;
    constexpr std::uint64_t most_unacknowledged = 100;
    return queue.in_use && queue.ready.value_or(0) <= most_ready &&
           queue.unacknowledged.value_or(0) <= most_unacknowledged;
}

// A stream's offsets are current, while its statistics lag by seconds.
std::uint64_t latest_count(const QueueStatistics& queue) {
    if (queue.first_offset && queue.last_offset) {
        return *queue.last_offset - *queue.first_offset + 1;
    }
    return queue.ready.value_or(0) + queue.unacknowledged.value_or(0);
}

}  // namespace

void QueueStatisticsFile::add(const QueueStatistics& queue) {
    totals_.queues += queue.ready || queue.unacknowledged ? 1U : 0U;
    if (queue.non_durable) {
        const auto messages = queue.ready.value_or(0) + queue.unacknowledged.value_or(0);
        non_durable_messages_ += messages;
        if (is_only_in_transit(queue)) {
            in_transit_ += messages;
        } else if (!queue.ready) {
            ++uncounted_non_durable_;
        }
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

std::optional<std::uint64_t> QueueStatisticsFile::total_with(OwnCounts counts) const {
    for (const auto& [name, queue] : queues_) {
        if (queue.ready && !counts[name]) {
            counts[name] = latest_count(queue);
        }
    }
    std::uint64_t total = 0;
    for (const auto& [name, count] : counts) {
        if (!count) {
            return std::nullopt;
        }
        total += *count;
    }
    return total;
}

void QueueStatisticsFile::write(BackupWriter& writer, Summary& summary) const {
    auto file = writer.add_file(std::string(statistics_path), "statistics");
    for (const auto& [name, queue] : queues_) {
        file.append(to_line(queue));
    }
    file.close();
    if (summary.coverage) {
        summary.coverage->non_durable = non_durable_messages_;
        summary.coverage->in_transit = in_transit_;
        summary.coverage->uncounted_queues += uncounted_non_durable_;
    }
    // Without queues there are no messages; if no queue was counted, the total is unknown.
    if (totals_.queues > 0 || summary.counts.queues == 0) {
        summary.messages = totals_;
    }
}

}  // namespace hot_backup
