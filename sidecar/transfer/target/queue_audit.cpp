#include "sidecar/transfer/target/queue_audit.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/transfer/messages/message_route.hpp"

#include <algorithm>
#include <thread>

namespace hot_backup {
namespace {

struct DropCause {
    std::string text;
    // It also removes old messages when nothing is delivered, so their absence proves nothing.
    bool routine = false;
    bool reached = true;  // otherwise: it may have been, while a consumer lagged
    bool expiry = false;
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
        return DropCause{named("its message-ttl", *limits.message_ttl, " ms"), true, true, true};
    }
    if (delivered.shortest_ttl && *delivered.shortest_ttl <= elapsed) {
        return DropCause{named("a per-message TTL", *delivered.shortest_ttl, " ms"), true, true,
                         true};
    }
    // A length limit leaves messages behind, whereas a retry queue empties itself.
    if (after.limits_assumed && after.messages > 0) {
        return DropCause{"a length limit, which AMQP does not show"};
    }
    return possible;
}

// The limits apply to ready messages, and only `bytes` shows whether there are any.
bool is_at_length_limit(const Occupancy& queue) {
    if (queue.is_stream || queue.messages == 0 || queue.bytes == 0) {
        return false;
    }
    const auto& limits = queue.limits;
    const auto with_one_more = queue.bytes + queue.bytes / queue.messages;
    return (limits.max_length && queue.messages >= *limits.max_length) ||
           (limits.max_length_bytes && with_one_more > *limits.max_length_bytes);
}

std::string advice_after_loss(const AuditResult& result, const Occupancy& after) {
    if (after.limits.dead_letters) {
        return "The dropped messages went to the queue's dead letter exchange. Recover them from "
               "there: delivering them again would duplicate them.";
    }
    if (result.evicted == result.lost) {
        return "The delivered messages pushed out older ones, so do not deliver them again. Raise "
               "the limit; `history` shows whether a backup has the older ones.";
    }
    return {};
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
    result.may_have_evicted = after.messages != expected && is_at_length_limit(after);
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
    } else if (cause->expiry && after.limits.dead_letters) {
        result.finding = "has passed " + std::to_string(result.shortfall) +
                         " of its messages to its dead letter exchange (" + numbers +
                         "), because of " + cause->text;
    } else if (cause->routine && after.messages >= delivered.messages) {
        result.finding = fewer + cause->text + " has probably removed older ones";
    } else {
        result.lost = cause->routine ? delivered.messages - after.messages : result.shortfall;
        result.finding = "dropped " + std::to_string(result.lost) +
                         (result.lost == 1 ? " message (" : " messages (") + numbers +
                         "); the likely cause is " + cause->text;
        result.evicted = cause->routine ? 0 : std::min(result.lost, before.messages);
        result.advice = advice_after_loss(result, after);
    }
    return result;
}

void throw_if_lost(const QueueName& queue, const AuditResult& result,
                   const std::string& next_step) {
    if (result.lost > 0) {
        throw Error(
            ErrorCode::failed, describe(queue) + " " + result.finding,
            result.advice.empty() ? "Raise the limit, then " + next_step + "." : result.advice);
    }
}

QueueAudit::QueueAudit(TransferTarget& target, QueueName queue, const AnyQueueType& type,
                       Destination destination)
    : target_(target),
      queue_(std::move(queue)),
      is_stream_(type == QueueType::stream),
      size_rule_(size_rule(type, target.identity().rabbitmq_version)),
      countable_(destination == Destination::queue && (!is_stream_ || target.plugin() != nullptr)) {
}

void QueueAudit::guard(const DropLimits& planned, bool allow_eviction) {
    planned_ = planned;
    on_eviction_ = allow_eviction ? OnEviction::accept : OnEviction::prevent;
}

std::optional<Occupancy> QueueAudit::with_planned_limits(std::optional<Occupancy> queue) const {
    if (queue && target_.plugin() == nullptr) {
        queue->limits = planned_;
        queue->limits_assumed = true;
    } else if (queue && on_eviction_ != OnEviction::report) {
        // The plan also knows whether dead letters have a receiver.
        queue->limits.dead_letters = planned_.dead_letters;
    }
    return queue;
}

// Only the plan judges streams: one that is resumed may rightly exceed its limit by a segment.
void QueueAudit::prevent_eviction(const Message& message) {
    if (on_eviction_ != OnEviction::prevent || !before_ || before_->messages == 0 || is_stream_) {
        return;
    }
    load_.add(message, size_rule_);
    if (const auto limit = exceeded_limit(*before_, load_); !limit.empty()) {
        throw Error(
            ErrorCode::failed,
            describe(queue_) + " is incomplete: more messages would exceed its " + limit +
                " and evict live messages",
            "Raise the limit and run the same command again. --allow-eviction accepts the loss.",
            ErrorCause::eviction);
    }
}

void QueueAudit::add(const Message& message) {
    if (!countable_) {
        return;
    }
    if (delivered_.messages++ == 0) {
        began_ = std::chrono::steady_clock::now();
        // Another queue may never answer: over AMQP, the user may lack the permission.
        before_ = with_planned_limits(is_stream_ ? count_with_retries(target_, queue_)
                                                 : target_.look_at_queues({queue_}).at(0));
    }
    prevent_eviction(message);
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
    const auto after =
        before_ ? with_planned_limits(count_with_retries(target_, queue_)) : std::nullopt;
    if (!after) {
        return {.finding = "has confirmed all messages, but did not answer when it was counted"};
    }
    delivered_.elapsed =
        std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began_);
    auto result = compare_counts(*before_, delivered_, *after);
    if (on_eviction_ == OnEviction::accept) {
        result.lost -= result.evicted;
    }
    return result;
}

}  // namespace hot_backup
