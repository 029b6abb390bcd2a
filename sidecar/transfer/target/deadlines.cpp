#include "sidecar/transfer/target/deadlines.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/transfer/definitions/lifetimes.hpp"
#include "sidecar/transfer/messages/delay_levels.hpp"
#include "sidecar/transfer/messages/message_route.hpp"

namespace hot_backup {

namespace {

std::uint64_t now_in_milliseconds() {
    return static_cast<std::uint64_t>(
        std::chrono::floor<std::chrono::milliseconds>(now().time_since_epoch()).count());
}

// None: it never expires in this queue, or its old deadline is void.
std::optional<std::uint64_t> ttl_in_queue(const Message& message, const QueueSettings& settings) {
    const auto ttl = std::min(ttl_of_message(message).value_or(UINT64_MAX),
                              settings.limits.message_ttl.value_or(UINT64_MAX));
    return ttl == UINT64_MAX || message.restarts_ttl ? std::nullopt : std::optional(ttl);
}

std::optional<std::uint64_t> due_time(const Message& message, std::uint64_t ttl) {
    const auto entered = message.enqueued ? message.enqueued : message.received;
    return message.expires || !entered ? message.expires : std::optional(*entered + ttl);
}

}  // namespace

bool is_dropped_as_expired(const Message& message, const QueueSettings& settings) {
    const auto ttl = settings.dead_letter_target ? std::nullopt : ttl_in_queue(message, settings);
    const auto due = ttl ? due_time(message, *ttl) : std::nullopt;
    return due && *due <= now_in_milliseconds();
}

void deliver_by_fate(MessageFate fate, Message message, QueueDelivery& delivery) {
    if (fate == MessageFate::expired) {
        delivery.skip();
    } else if (fate == MessageFate::overdue) {
        delivery.add_overdue(std::move(message));
    } else {
        delivery.add(std::move(message));
    }
}

std::pair<bool, std::uint64_t> fill_rank(const DropLimits& limits) {
    return {limits.dead_letters, limits.dead_letters ? limits.message_ttl.value_or(0) : 0};
}

void Deadlines::begin(const QueueName& queue, const QueueSettings& settings, std::uint64_t ahead,
                      QueueConsumers consumers) {
    queue_ = queue;
    settings_ = settings;
    ahead_ = ahead;
    consumers_ = consumers;
    has_delays_ = false;
    expired_ = 0;
    restarted_.clear();
    room_.begin(queue, settings);
    flushed_ = std::chrono::steady_clock::now();
}

MessageFate Deadlines::apply(Message& message, QueueDelivery& delivery) {
    const auto ttl = ttl_in_queue(message, settings_);
    has_delays_ = has_delays_ || (ttl && settings_.dead_letter_target);
    if (!ttl || !keeps_) {
        return MessageFate::enqueued;
    }
    // A TTL begins on arrival, so a batch must not wait until it is full.
    if (std::chrono::steady_clock::now() - flushed_ > std::chrono::seconds(1)) {
        delivery.await_confirms();
        flushed_ = std::chrono::steady_clock::now();
    }
    const auto due = due_time(message, *ttl);
    if (!due) {
        return restart("their source has no due times");
    }
    const auto time = now_in_milliseconds();
    if (*due <= time) {
        return expire(message, time - *due);
    }
    if (consumers_ != QueueConsumers::none && ttl_of_message(message) != ttl) {
        return restart("the queue has had consumers, which would copy an added expiration");
    }
    set_message_ttl(message, *due - time);
    return MessageFate::enqueued;
}

MessageFate Deadlines::restart(const std::string& reason) {
    ++restarted_[reason];
    return MessageFate::enqueued;
}

MessageFate Deadlines::expire(Message& message, std::uint64_t overdue) {
    using Verdict = DeadLetterRoom::Verdict;
    auto verdict = Verdict{.has_route = settings_.limits.dead_letters};
    if (verdict.has_route && target_.plugin() != nullptr) {
        verdict = room_.reserve(message);
    }
    // At least once, the queue keeps a dead letter until a target has it.
    if (!settings_.at_least_once && !verdict.has_route) {
        ++expired_;
        return MessageFate::expired;
    }
    if (!settings_.at_least_once && !verdict.obstacle.empty()) {
        return restart(verdict.obstacle);
    }
    if (overdue > 0 && !settings_.dead_letter_key) {
        if (const auto key = shorten_delay_key(message.routing_key,
                                               settings_.limits.message_ttl.value_or(0), overdue)) {
            set_message_route(message, message.exchange, *key);
        }
    }
    set_message_ttl(message, 1);
    const bool is_taken = verdict.has_route && verdict.obstacle.empty();
    const bool bypasses_queue =
        is_taken && (!settings_.at_least_once || consumers_ == QueueConsumers::attached);
    return bypasses_queue ? MessageFate::overdue : MessageFate::enqueued;
}

std::vector<std::string> Deadlines::warnings() const {
    std::vector<std::string> texts;
    const auto subject = describe(queue_) + ": ";
    // For the queue's own TTL, the plan says so beforehand.
    if (has_delays_ && !keeps_ && !settings_.limits.message_ttl) {
        texts.push_back(subject + restarted_delays);
    }
    for (const auto& [reason, count] : restarted_) {
        texts.push_back(subject + "the TTL of " + plural(count, "message", "messages") +
                        " starts again, because " + reason);
    }
    if (expired_ > 0) {
        texts.push_back(
            subject +
            plural(expired_, "message has expired, and stays", "messages have expired, and stay") +
            " in the backup. --as restores a copy that has them");
    }
    if (has_delays_ && keeps_ && ahead_ > 0) {
        texts.push_back(subject +
                        "restored messages may be late, because they expire only after the " +
                        plural(ahead_, "message", "messages") + " that it already had");
    }
    return texts;
}

}  // namespace hot_backup
