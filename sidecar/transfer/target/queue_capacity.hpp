// Queue capacity: decides whether messages fit into a queue that drops its oldest ones when full.
#pragma once

#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/transfer/target/live_definitions.hpp"

namespace hot_backup {

// What counts against max-length-bytes.
enum class SizeRule { body, with_properties, in_segment };
SizeRule size_rule(const AnyQueueType& type, const std::string& rabbitmq_version);

// Messages to be delivered, as they count against a queue's limits.
struct QueueLoad {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;

    void add(const Message& message, SizeRule rule);
};

// "max-length of 10", or empty if the load fits. Unacknowledged messages count, because they may be
// requeued; consumers do not, because they may lag.
std::string exceeded_limit(const Occupancy& queue, const QueueLoad& load);

}  // namespace hot_backup
