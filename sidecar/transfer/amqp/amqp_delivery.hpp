// AMQP delivery: publishes into one queue through the default or a temporary exchange, mandatory
// and with pipelined confirms.
//
// A broker rejects a message by closing the channel, which loses the outstanding confirms. So a
// message that may be rejected is sent alone, after all earlier ones are confirmed. This applies to
// the largest body so far, and to each new user_id.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/amqp/amqp_connection.hpp"
#include "sidecar/transfer/target/queue_delivery.hpp"

#include <deque>
#include <map>
#include <memory>

namespace hot_backup {

// The body sizes and user IDs that the broker is known to accept from this login.
struct AcceptedMessages {
    std::size_t largest_body = 256;
    std::size_t records = 0;  // how often a body was larger than that
    bool limit_is_near = false;
    std::map<std::string, bool> user_ids;
};

class AmqpDelivery final : public QueueDelivery {
public:
    // `accepted` outlives it.
    AmqpDelivery(std::shared_ptr<AmqpConnection> connection, AcceptedMessages& accepted,
                 QueueName queue, std::uint64_t position, DeliveryCallbacks callbacks);

    std::string keep_routing_keys() override;
    std::uint64_t frame_max() const override { return connection_->frame_max(); }
    void add(Message message) override;
    void skip() override;
    void flush() override;
    void await_confirms() override;
    void end() override;
    std::optional<DeliveryExtent> settle() override;

private:
    enum class Verdict { none, accepted, rejected };

    bool is_accepted_user(const std::string& user_id);
    bool is_accepted_size(std::size_t size);
    bool probe(const std::string& properties, std::size_t size);
    void add_alone(Message message);
    void pass_over(const std::string& reason);
    void publish_batch();
    void await_confirms(std::uint64_t position);
    void note_confirms();
    bool has_failed() const;
    [[noreturn]] void throw_failure();

    std::shared_ptr<AmqpConnection> connection_;
    AcceptedMessages& accepted_;
    QueueName queue_;
    std::string exchange_;  // the temporary one, while it exists
    DeliveryCallbacks callbacks_;
    std::vector<Message> batch_;
    std::size_t batch_bytes_ = 0;
    std::deque<std::uint64_t> batch_ends_;  // of the last batches
    std::uint64_t confirmed_ = 0;           // all earlier positions are confirmed
    std::deque<Verdict> published_;         // from `confirmed_` on
    // The position of the channel's first message; none: a new channel is needed.
    std::optional<std::uint64_t> channel_start_;
    bool rejected_ = false;
};

}  // namespace hot_backup
