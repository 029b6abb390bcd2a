#include "sidecar/contents/consumed_queues.hpp"

#include "sidecar/contents/queue_flow.hpp"
#include "sidecar/repository/stored_statistics.hpp"

namespace hot_backup {
namespace {

void add_unacknowledged_queues(const BackedUpNode& node, std::set<QueueName>& queues) try {
    read_statistics(*node.repository, node.backup, [&](const QueueStatistics& queue) {
        if (queue.unacknowledged.value_or(0) > 0) {
            queues.insert({queue.vhost, queue.name});
        }
    });
} catch (const Error& error) {
    if (error.code() != ErrorCode::damaged) {
        throw;
    }
}

std::set<QueueName> find_consumed_queues(const BackupSet& backup) {
    std::set<QueueName> queues;
    for (const auto& [node, flow] : read_flow(backup)) {
        for (const auto& [queue, totals] : flow.channels) {
            if (totals.consumed > 0) {
                queues.insert(queue);
            }
        }
    }
    for (const auto& node : backup.nodes) {
        add_unacknowledged_queues(node, queues);
    }
    return queues;
}

}  // namespace

bool ConsumedQueues::contains(const QueueName& queue) {
    if (!queues_) {
        queues_ = find_consumed_queues(backup_);
    }
    return queues_->contains(queue);
}

}  // namespace hot_backup
