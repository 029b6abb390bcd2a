// Live queue: runs the queue readers on the files of a queue that is in use on this machine.
//
// Nothing is paused, copied or consumed. A message that stays in the queue for the whole read is
// seen; one that arrives or leaves meanwhile may or may not be.
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/contents/node/live_directory.hpp"
#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue/scan_cache.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

namespace hot_backup {

// A live queue, as described by its leader's node.
struct LiveQueue {
    QueueName name;
    AnyQueueType type;
    std::string node;
    LiveDirectory::Roots roots;
    std::optional<std::int64_t> max_priority;  // of a classic queue
    std::string directory;                     // of a quorum queue's member, or of a stream
    std::uint64_t applied_index = 0;           // of a quorum queue: its log must reach this far
    std::string transient_export = {};         // of a classic queue
};

// The parameters that determine how a stored message appears to an AMQP 0-9-1 consumer.
struct MessageView {
    RabbitmqVersion version;
    std::string stream;  // the routing key of a stream's records that have none
};

// Where the files changed in a way that the readers cannot follow, it calls `restart` and begins
// again with the first message. Error failed: that happened every time, or the readers decline the
// queue. With the same `scans` for several queues, the files that they share are scanned once.
void read_live_queue(const LiveQueue& queue, const MessageView& view, ScanCache& scans,
                     const std::function<void(Message)>& consume,
                     const std::function<void()>& restart);

}  // namespace hot_backup
