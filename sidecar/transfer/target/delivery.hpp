// Brings messages into one queue of a live broker, in order, through the plugin's operations:
// docs/internals/protocol.md, "Delivering".
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/target/chunk_builder.hpp"
#include "sidecar/transfer/target/queue_delivery.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

class Delivery final : public QueueDelivery {
public:
    // Begins or continues the delivery of `transfer` to the queue. `position` is where it begins
    // when the target does not remember it. Throws Error as the plugin does: there is no such
    // queue, or another session delivers.
    Delivery(Broker& target, std::string transfer, QueueName queue, std::uint64_t position,
             DeliveryCallbacks callbacks);

    void overlap_batches() override { overlaps_ = !capacity_; }
    void add(Message message) override;
    void skip() override;
    void add_overdue(Message message) override;
    void flush() override;
    void await_confirms() override;
    void end() override;
    std::optional<DeliveryExtent> settle() override;

    // Whether the target takes this stored form, or "chunk".
    bool accepts(std::string_view form) const;
    // Adds the next messages of a stream.
    void add(OutgoingChunk chunk);

private:
    using Clock = std::chrono::steady_clock;

    // What the plugin answers to a batch.
    struct Progress {
        bool taken = false;
        std::vector<std::string> alarms;
    };

    // A batch whose answer has not been read. The plugin may decline it.
    struct Offer {
        erlang::Map request;
        std::uint64_t end = 0;
    };

    // Messages and bytes that a queue with overflow reject-publish accepts.
    struct Capacity {
        std::uint64_t messages = 0;
        std::uint64_t bytes = 0;
    };

    bool reserve(const Message& message);
    std::vector<std::pair<std::string_view, erlang::Term>> arguments() const;
    erlang::Term choose_form(Message& message);
    erlang::Term form_with_arrival(Message& message);
    void append(Message message, erlang::Term form, std::size_t form_size, std::uint64_t count);
    void note_marks(const erlang::Map& reply) const;
    void send_batch();
    void send_parts(std::string& body);
    void await_taken();
    erlang::Map request_with(std::vector<erlang::Term> messages) const;
    Progress read_progress(const erlang::Map& result);
    void note(std::uint64_t confirmed);
    void wait_for_alarms(const std::vector<std::string>& alarms);
    void throw_if_stalled() const;

    Broker& target_;
    std::string transfer_;
    QueueName queue_;
    DeliveryCallbacks callbacks_;
    std::vector<std::string> forms_;  // the stored forms that the target takes
    std::uint64_t refused_ = 0;       // of the converted ones, by the target's count
    std::uint64_t next_ = 0;          // the plugin has taken all before this
    std::uint64_t confirmed_ = 0;     // the queue has all before this
    Clock::time_point progressed_ = Clock::now();
    std::vector<erlang::Term> batch_;
    std::uint64_t batch_messages_ = 0;  // a chunk has several
    std::size_t batch_bytes_ = 0;
    std::optional<Offer> offer_;
    bool overlaps_ = false;
    bool blocked_ = false;
    std::optional<Capacity> capacity_;  // none: the queue has no such limit
    std::optional<Capacity> free_;      // none: the queue must be counted
};

struct DeliveryStatus {
    std::string identity;  // these are as in QueueDelivery
    bool deleted = false;
    std::optional<std::uint64_t> position = {};  // none: the target does not remember the delivery
    std::uint64_t ahead = 0;
};

// Changes nothing. Returns nothing if the delivery is still running.
std::optional<DeliveryStatus> read_delivery_status(Broker& target, const std::string& transfer,
                                                   const QueueName& queue);

// Receives the alarms that block a delivery; none when they have cleared.
using AlarmListener = std::function<void(const std::vector<std::string>& alarms)>;

// Runs a delivery that is never resumed, and waits for its confirms. It ends the delivery after a
// failure too, so that the session can lock the queue again.
void deliver_once(Broker& target, const QueueName& queue, const AlarmListener& blocked,
                  const std::function<void(Delivery&)>& add_all);

}  // namespace hot_backup
