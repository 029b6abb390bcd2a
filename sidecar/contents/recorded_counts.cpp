#include "sidecar/contents/recorded_counts.hpp"

#include "sidecar/repository/stored_statistics.hpp"

namespace hot_backup {

RecordedCounts::RecordedCounts(const BackupSet& backup) {
    for (const auto& node : backup.nodes) {
        if (!node.summary.coverage) {
            continue;
        }
        read_statistics(*node.repository, node.backup, [&](QueueStatistics queue) {
            // A former leader may still have statistics of the queue, without these.
            if (queue.expected || queue.transient_omitted || queue.transient_included ||
                queue.unflushed) {
                QueueName name{queue.vhost, queue.name};
                queues_.emplace(std::move(name), std::move(queue));
            }
        });
    }
}

// A name that is not UTF-8 is not found: its recorded form may stand for several queues.
const QueueStatistics& RecordedCounts::of(const QueueName& queue) const {
    static const QueueStatistics nothing{};
    const auto found = queues_.find(queue);
    return found == queues_.end() ? nothing : found->second;
}

}  // namespace hot_backup
