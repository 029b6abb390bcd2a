// Deadlines: lets a restored message be dead-lettered when it was due.
// docs/reference/restore-queue-rules.md.
//
// The message gets the remaining time as its own TTL. RabbitMQ applies the lower of that and the
// queue's, and removes it when it dead-letters the message.
#pragma once

#include "sidecar/transfer/target/dead_letter_room.hpp"

namespace hot_backup {

// Queues are filled in ascending order of this, so that a queue has its own messages before overdue
// ones arrive.
std::pair<bool, std::uint64_t> fill_rank(const DropLimits& limits);

class Deadlines {
public:
    // Unless it `keeps` them, it only reports. `target` outlives it.
    Deadlines(TransferTarget& target, bool keeps) : target_(target), room_(target), keeps_(keeps) {}

    bool keeps() const noexcept { return keeps_; }
    // Needs the plugin.
    QueueSettings live_settings(const QueueName& queue) { return room_.settings_of(queue); }

    // `ahead`: the queue's messages that are not from this backup.
    void begin(const QueueName& queue, const QueueSettings& settings, std::uint64_t ahead);
    // Call it right before the message is added to `delivery`.
    void apply(Message& message, QueueDelivery& delivery);
    // About the current queue. They contain unescaped names.
    std::vector<std::string> warnings() const;

private:
    std::string shorten(Message& message, std::uint64_t due);

    TransferTarget& target_;
    DeadLetterRoom room_;
    bool keeps_;
    QueueName queue_;
    QueueSettings settings_;
    std::uint64_t ahead_ = 0;
    bool has_delays_ = false;
    std::map<std::string, std::uint64_t> restarted_;  // messages, by the reason
    std::chrono::steady_clock::time_point flushed_;
};

}  // namespace hot_backup
