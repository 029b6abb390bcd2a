// Deadlines: lets a restored message expire when it was due.
// docs/reference/restore-queue-rules.md.
//
// The message gets the remaining time as its own TTL. RabbitMQ applies the lower of that and the
// queue's, and removes it when it dead-letters the message. A consumer would see that TTL, and copy
// it into an error queue, so the TTL of a consumed queue starts again instead.
#pragma once

#include "sidecar/transfer/target/dead_letter_room.hpp"

namespace hot_backup {

// Queues are filled in ascending order of this, so that a queue has its own messages before overdue
// ones arrive.
std::pair<bool, std::uint64_t> fill_rank(const DropLimits& limits);

// What becomes of a restored message.
enum class MessageFate {
    enqueued,
    overdue,  // it has expired, and its queue dead-letters it
    expired,  // it has expired, and its queue would drop it
};

enum class QueueConsumers {
    none,
    earlier,  // in the backup
    attached,
};

// Whether it has expired by now in a queue that has no dead letter exchange.
bool is_dropped_as_expired(const Message& message, const QueueSettings& settings);
// Does what Deadlines::apply() has decided.
void deliver_by_fate(MessageFate fate, Message message, QueueDelivery& delivery);

class Deadlines {
public:
    // Unless it `keeps` them, it only reports. `target` outlives it.
    Deadlines(TransferTarget& target, bool keeps) : target_(target), room_(target), keeps_(keeps) {}

    bool keeps() const noexcept { return keeps_; }
    // Needs the plugin.
    QueueSettings live_settings(const QueueName& queue) { return room_.settings_of(queue); }

    // `ahead`: the queue's messages that are not from this backup.
    void begin(const QueueName& queue, const QueueSettings& settings, std::uint64_t ahead,
               QueueConsumers consumers = QueueConsumers::none);
    // Call it right before the message is added to `delivery`.
    MessageFate apply(Message& message, QueueDelivery& delivery);
    // About the current queue. They contain unescaped names.
    std::vector<std::string> warnings() const;
    std::uint64_t expired() const noexcept { return expired_; }

private:
    MessageFate expire(Message& message, std::uint64_t overdue);
    MessageFate restart(const std::string& reason);

    TransferTarget& target_;
    DeadLetterRoom room_;
    bool keeps_;
    QueueName queue_;
    QueueSettings settings_;
    std::uint64_t ahead_ = 0;
    QueueConsumers consumers_ = QueueConsumers::none;
    bool has_delays_ = false;
    std::uint64_t expired_ = 0;
    std::map<std::string, std::uint64_t> restarted_;  // messages, by the reason
    std::chrono::steady_clock::time_point flushed_;
};

}  // namespace hot_backup
