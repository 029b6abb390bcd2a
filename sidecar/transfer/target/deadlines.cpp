#include "sidecar/transfer/target/deadlines.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/transfer/definitions/lifetimes.hpp"
#include "sidecar/transfer/messages/delay_levels.hpp"
#include "sidecar/transfer/messages/message_route.hpp"

namespace hot_backup {

std::pair<bool, std::uint64_t> fill_rank(const DropLimits& limits) {
    return {limits.dead_letters, limits.dead_letters ? limits.message_ttl.value_or(0) : 0};
}

void Deadlines::begin(const QueueName& queue, const QueueSettings& settings, std::uint64_t ahead) {
    queue_ = queue;
    settings_ = settings;
    ahead_ = ahead;
    has_delays_ = false;
    restarted_.clear();
    room_.begin(queue, settings);
    flushed_ = std::chrono::steady_clock::now();
}

void Deadlines::apply(Message& message, QueueDelivery& delivery) {
    if (!settings_.dead_letter_target || message.restarts_ttl) {
        return;
    }
    const auto ttl = std::min(ttl_of_message(message).value_or(UINT64_MAX),
                              settings_.limits.message_ttl.value_or(UINT64_MAX));
    has_delays_ = has_delays_ || ttl != UINT64_MAX;
    if (ttl == UINT64_MAX || !keeps_) {
        return;
    }
    // A TTL begins on arrival, so a batch must not wait until it is full.
    if (std::chrono::steady_clock::now() - flushed_ > std::chrono::seconds(1)) {
        delivery.await_confirms();
        flushed_ = std::chrono::steady_clock::now();
    }
    const auto entered = message.enqueued ? message.enqueued : message.received;
    const auto obstacle = message.expires ? shorten(message, *message.expires)
                          : entered       ? shorten(message, *entered + ttl)
                                          : "their source has no due times";
    if (!obstacle.empty()) {
        ++restarted_[obstacle];
    }
}

// Returns why the TTL has to start again; empty if it does not.
std::string Deadlines::shorten(Message& message, std::uint64_t due) {
    const auto time = static_cast<std::uint64_t>(
        std::chrono::floor<std::chrono::milliseconds>(now().time_since_epoch()).count());
    // At least once, the queue keeps a dead letter until it has a target.
    if (!settings_.at_least_once) {
        auto obstacle = target_.plugin() != nullptr ? room_.reserve(message, due <= time)
                        : settings_.limits.dead_letters
                            ? ""
                            : "their dead letter exchange has no bindings";
        if (!obstacle.empty()) {
            return obstacle;
        }
    }
    if (due < time && !settings_.dead_letter_key) {
        if (const auto key = shorten_delay_key(
                message.routing_key, settings_.limits.message_ttl.value_or(0), time - due)) {
            set_message_route(message, message.exchange, *key);
        }
    }
    set_message_ttl(message, std::max(due, time + 1) - time);
    return {};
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
    if (has_delays_ && keeps_ && ahead_ > 0) {
        texts.push_back(subject +
                        "restored messages may be late, because they expire only after the " +
                        plural(ahead_, "message", "messages") + " that it already had");
    }
    return texts;
}

}  // namespace hot_backup
