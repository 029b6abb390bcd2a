#include "sidecar/contents/node/checked_node.hpp"

#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/rabbitmq/queue/stream_queue.hpp"
#include "sidecar/rabbitmq/salvage/node_check.hpp"
#include "sidecar/rabbitmq/salvage/raft_check.hpp"

#include <array>

namespace hot_backup {

CheckedNode::CheckedNode(const std::filesystem::path& directory, std::string node,
                         std::function<void()> interrupt)
    : node_(std::move(node)),
      original_(directory, std::move(interrupt)),
      files_(original_),
      findings_(check_node(files_, node_)),
      quorum_queues_(std::in_place, files_, node_) {}

std::unique_ptr<QueueContents> CheckedNode::open(const FoundQueue& queue) {
    if (queue.type == QueueType::classic) {
        return open_classic_queue(files_, queue.name.vhost, queue.name.name, queue.max_priority);
    }
    if (queue.type == QueueType::stream) {
        return open_stream(std::array<DataDirectory*, 1>{&files_}, queue.stream);
    }
    return open_quorum_queue(std::array{&quorum_queues_.value()}, queue.name.vhost,
                             queue.name.name);
}

std::optional<QueueCounts> CheckedNode::counts(const FoundQueue& queue) {
    try {
        return open(queue)->counts();
    } catch (const UnsupportedQueue&) {
        return std::nullopt;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
        return std::nullopt;
    }
}

void CheckedNode::rebuild_declined_queues() {
    std::vector<FoundQueue*> declined;
    for (auto& queue : findings_.queues) {
        if (queue.type == QueueType::quorum && !counts(queue)) {
            declined.push_back(&queue);
        }
    }
    for (auto* queue : declined) {
        try {
            const auto loss = rebuild_quorum_queue(files_, node_, queue->name);
            queue->loss.known += loss.known;
            queue->loss.possible |= loss.possible;
            queue->loss.duplicates |= loss.duplicates;
        } catch (const UnsupportedQueue&) {
            queue->loss.possible = true;
        }
    }
    if (!declined.empty()) {
        quorum_queues_.emplace(files_, node_);
    }
}

}  // namespace hot_backup
