#include "sidecar/transfer/target/queue_capacity.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/rabbitmq/message/counted_size.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::uint64_t size_in_segment(const Message& message) {
    constexpr std::uint64_t chunk_header_bytes = 48;
    if (!message.in_stream || !message.in_stream->chunk) {
        return chunk_header_bytes + message.size();
    }
    const auto& chunk = *message.in_stream->chunk;
    const auto size = chunk_header_bytes + chunk.filter.size() + chunk.entries.size();
    return (size - 1) / std::max<std::uint64_t>(chunk.records, 1) + 1;
}

}  // namespace

SizeRule size_rule(const AnyQueueType& type, const std::string& rabbitmq_version) {
    if (type == QueueType::quorum &&
        RabbitmqVersion::of(rabbitmq_version) >= RabbitmqVersion{4, 3, 0}) {
        return SizeRule::with_properties;
    }
    return type == QueueType::stream ? SizeRule::in_segment : SizeRule::body;
}

void QueueLoad::add(const Message& message, SizeRule rule) {
    ++messages;
    bytes += rule == SizeRule::in_segment
                 ? size_in_segment(message)
                 : counted_size_bound(message, rule == SizeRule::with_properties);
}

std::string exceeded_limit(const Occupancy& queue, const QueueLoad& load) {
    const auto& limits = queue.limits;
    if (limits.max_length && queue.messages + load.messages > *limits.max_length) {
        return "max-length of " + std::to_string(*limits.max_length);
    }
    if (limits.max_length_bytes && queue.bytes + load.bytes > *limits.max_length_bytes) {
        return "max-length-bytes of " + std::to_string(*limits.max_length_bytes);
    }
    return {};
}

}  // namespace hot_backup
