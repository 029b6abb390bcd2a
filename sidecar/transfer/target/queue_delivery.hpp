// Queue delivery: delivers messages to one queue of a live broker, in order.
//
// Messages are numbered from 0, across all attempts of a transfer. They are sent in batches,
// several of which may be unconfirmed at a time.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct DeliveryCallbacks {
    // Called before a batch is sent, with the position after its last message, so that the caller
    // can record it in a journal.
    std::function<void(std::uint64_t end)> sending;
    // The queue has all messages before this position.
    std::function<void(std::uint64_t position)> confirmed;
    // Reports the alarms that block publishers ("memory", "disk"); empty once they have cleared.
    std::function<void(const std::vector<std::string>& alarms)> blocked;
    // Reports the offset assigned to a marked record of a chunk, before the record is confirmed.
    std::function<void(std::uint64_t key, std::uint64_t offset)> marked = {};
    // Called during add() if the target permanently rejects the message. The delivery continues.
    std::function<void(const std::string& reason)> refused = {};
};

// The queue has all messages before `confirmed`, and none from `sent` on.
struct DeliveryExtent {
    std::uint64_t confirmed = 0;
    std::uint64_t sent = 0;
};

// The broker's size limits for publishers, in bytes. 0: unlimited or unknown.
struct MessageSizeLimits {
    std::uint64_t frame_max = 0;
    std::uint64_t max_message_size = 0;
};

class QueueDelivery {
public:
    virtual ~QueueDelivery() = default;

    // Undetermined if the target does not report it; meaningless for an exchange.
    const AnyQueueType& type() const noexcept { return type_; }
    // Distinguishes the queue from a later one with the same name; empty if that is impossible.
    const std::string& identity() const noexcept { return identity_; }
    // Whether the queue that got the earlier messages was deleted.
    bool deleted() const noexcept { return deleted_; }
    // The position of the first message to add. The queue has all earlier messages.
    std::uint64_t position() const noexcept { return first_; }
    // Whether the target remembers the delivery; else the position is the one that was asked for.
    bool remembered() const noexcept { return remembered_; }
    // The number of messages from position() on that were sent to the queue but not confirmed.
    std::uint64_t uncertain() const noexcept { return uncertain_; }
    // Messages after the position that the queue has already. The target skips them.
    std::uint64_t ahead() const noexcept { return ahead_; }
    // The limits that this delivery bypasses.
    const MessageSizeLimits& size_limits() const noexcept { return size_limits_; }
    // The limit for properties, whether this delivery bypasses or enforces it. 0: none.
    virtual std::uint64_t frame_max() const { return size_limits_.frame_max; }
    // The number of messages delivered as AMQP 0-9-1 because the target declined their stored form.
    std::uint64_t converted() const noexcept { return converted_; }
    // The number of messages in which a header or the user_id had to be renamed.
    std::uint64_t renamed() const noexcept { return renamed_; }

    // Makes later messages keep their routing keys. Returns why that is impossible; empty if it is
    // not.
    virtual std::string keep_routing_keys() { return {}; }

    // Lets add() return before the target has taken a full batch, so that the caller reads the next
    // one meanwhile. Failures and alarms are then noticed a batch later.
    virtual void overlap_batches() {}

    // Adds the next message; sends a batch when it is full. Waits while the target blocks its
    // publishers. Throws Error failed: the queue was deleted, rejects messages, or confirms none
    // for five minutes.
    virtual void add(Message message) = 0;
    // Uses up the next position without a message.
    virtual void skip() = 0;
    // Like add(), for a message that has expired. If possible, it goes straight to the queue's
    // dead letter exchange, because a consumer would receive it before the queue notices.
    virtual void add_overdue(Message message) { add(std::move(message)); }
    // Sends any partial batch, and waits until the target has taken all.
    virtual void flush() = 0;
    // Sends any partial batch, and waits until everything is confirmed.
    virtual void await_confirms() = 0;
    // Ends the delivery: the target forgets it.
    virtual void end() = 0;
    // After an Error: waits briefly for outstanding confirms, and returns the delivery's progress.
    // Returns nothing if the target tracks the progress itself.
    virtual std::optional<DeliveryExtent> settle() { return std::nullopt; }

protected:
    AnyQueueType type_;
    std::string identity_;
    bool deleted_ = false;
    std::uint64_t first_ = 0;
    bool remembered_ = false;
    std::uint64_t uncertain_ = 0;
    std::uint64_t ahead_ = 0;
    MessageSizeLimits size_limits_;
    std::uint64_t converted_ = 0;
    std::uint64_t renamed_ = 0;
};

}  // namespace hot_backup
