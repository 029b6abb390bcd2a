#include "sidecar/transfer/target/queue_audit.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"

#include <algorithm>
#include <charconv>
#include <thread>

namespace hot_backup {
namespace {

std::optional<std::uint64_t> ttl_of_message(const Message& message) {
    // The lowest bit of the first flag byte spares most messages the decoding.
    if (message.properties.empty() || (message.properties.front() & 1) == 0) {
        return {};
    }
    const auto text = BasicProperties::decode(message.properties).expiration.value_or("");
    std::uint64_t ttl = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), ttl);
    return parsed.ec == std::errc() ? std::optional(ttl) : std::nullopt;
}

struct DropCause {
    std::string text;
    // It also removes old messages when nothing is delivered, so their absence proves nothing.
    bool routine = false;
    bool reached = true;  // otherwise: it may have been, while a consumer lagged
};

std::optional<DropCause> find_drop_cause(const Occupancy& before, const DeliveredTotals& delivered,
                                         const Occupancy& after) {
    const auto& limits = after.limits;
    const auto named = [](const char* key, std::uint64_t value, const char* unit) {
        return std::string(key) + " of " + std::to_string(value) + unit;
    };
    if (after.is_stream) {
        return limits.retention ? std::optional(DropCause{"its retention", true}) : std::nullopt;
    }
    std::optional<DropCause> possible;
    if (limits.max_length && before.messages + delivered.messages > *limits.max_length) {
        possible = {named("its max-length", *limits.max_length, " with overflow drop-head"), false,
                    after.messages >= *limits.max_length};
        if (possible->reached) {
            return possible;
        }
    }
    if (limits.max_length_bytes && before.bytes + delivered.bytes > *limits.max_length_bytes) {
        // A queue that has dropped a message has no room for it.
        const auto dropped =
            std::max(delivered.largest, before.bytes / std::max<std::uint64_t>(before.messages, 1));
        possible = {
            named("its max-length-bytes", *limits.max_length_bytes, " with overflow drop-head"),
            false, after.bytes + dropped > *limits.max_length_bytes};
        if (possible->reached) {
            return possible;
        }
    }
    const auto elapsed = static_cast<std::uint64_t>(delivered.elapsed.count());
    if (limits.message_ttl && *limits.message_ttl <= elapsed) {
        return DropCause{named("its message-ttl", *limits.message_ttl, " ms"), true};
    }
    if (delivered.shortest_ttl && *delivered.shortest_ttl <= elapsed) {
        return DropCause{named("a per-message TTL", *delivered.shortest_ttl, " ms"), true};
    }
    return possible;
}

// A queue does not answer while its leader restarts. The leaders of all streams on a node do when
// its retention process crashes, which a fast delivery occasionally causes in RabbitMQ 3.10.
std::optional<Occupancy> count_with_retries(TransferTarget& target, const QueueName& queue) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    for (;;) {
        const auto counted = target.look_at_queues({queue}).at(0);
        if (counted || std::chrono::steady_clock::now() >= deadline) {
            return counted;
        }
        throw_if_interrupted();
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
}

}  // namespace

AuditResult compare_counts(const Occupancy& before, const DeliveredTotals& delivered,
                           const Occupancy& after) {
    const auto expected = before.messages + delivered.messages;
    AuditResult result{after.messages, expected - std::min(expected, after.messages)};
    if (result.shortfall == 0) {
        return result;
    }
    const auto numbers = "it had " + std::to_string(before.messages) + ", got " +
                         std::to_string(delivered.messages) + " and has " +
                         std::to_string(after.messages);
    const auto fewer =
        "is " + std::to_string(result.shortfall) + " short of its messages (" + numbers + "): ";
    const auto cause = find_drop_cause(before, delivered, after);
    if (!after.is_stream && (before.consumers > 0 || after.consumers > 0)) {
        if (cause) {
            result.finding = fewer + "its consumers took them, or " + cause->text + " dropped some";
        }
    } else if (!cause || !cause->reached) {
        result.finding =
            fewer + "a client took or purged them, or " +
            (cause ? cause->text + " dropped some" : "a TTL or a length limit removed them");
    } else if (cause->routine && after.messages >= delivered.messages) {
        result.finding = fewer + cause->text + " has probably removed older ones";
    } else {
        result.lost = cause->routine ? delivered.messages - after.messages : result.shortfall;
        result.finding = "dropped " + std::to_string(result.lost) +
                         (result.lost == 1 ? " message (" : " messages (") + numbers +
                         "); the likely cause is " + cause->text;
    }
    return result;
}

void throw_if_lost(const QueueName& queue, const AuditResult& result,
                   const std::string& next_step) {
    if (result.lost > 0) {
        throw Error(
            ErrorCode::failed, describe(queue) + " " + result.finding,
            "Raise the limit or attach a consumer, then " + next_step +
                ". A dead letter exchange, if the queue has one, got the dropped messages.");
    }
}

QueueAudit::QueueAudit(TransferTarget& target, QueueName queue, const AnyQueueType& type,
                       Destination destination)
    : target_(target),
      queue_(std::move(queue)),
      is_stream_(type == QueueType::stream),
      countable_(destination == Destination::queue && (!is_stream_ || target.plugin() != nullptr)) {
}

void QueueAudit::add(const Message& message) {
    if (!countable_) {
        return;
    }
    if (delivered_.messages++ == 0) {
        began_ = std::chrono::steady_clock::now();
        // Another queue may never answer: over AMQP, the user may lack the permission.
        before_ = is_stream_ ? count_with_retries(target_, queue_)
                             : target_.look_at_queues({queue_}).at(0);
    }
    const std::uint64_t size =
        std::max(message.size(), message.stored ? message.stored->bytes.size() : 0);
    delivered_.bytes += size;
    delivered_.largest = std::max(delivered_.largest, size);
    if (const auto ttl = ttl_of_message(message)) {
        delivered_.shortest_ttl = std::min(*ttl, delivered_.shortest_ttl.value_or(*ttl));
    }
}

AuditResult QueueAudit::finish() {
    if (delivered_.messages == 0) {
        return {};
    }
    const auto after = before_ ? count_with_retries(target_, queue_) : std::nullopt;
    if (!after) {
        return {.finding = "has confirmed all messages, but did not answer when it was counted"};
    }
    delivered_.elapsed =
        std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began_);
    return compare_counts(*before_, delivered_, *after);
}

}  // namespace hot_backup
