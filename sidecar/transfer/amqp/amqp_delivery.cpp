#include "sidecar/transfer/amqp/amqp_delivery.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/transfer/amqp/publishable_properties.hpp"
#include "sidecar/transfer/messages/message_route.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t messages_in_batch = 1000;
constexpr std::size_t bytes_in_batch = std::size_t{2} << 20U;
// More would not be faster, and more messages would be in doubt after a crash.
constexpr std::size_t unconfirmed_batches = 3;
// A million bodies of random sizes reach a new maximum size fewer times than this.
constexpr std::size_t records_before_probing = 20;
constexpr auto confirm_step = 100ms;
constexpr auto settling_time = 5s;

}  // namespace

AmqpDelivery::AmqpDelivery(std::shared_ptr<AmqpConnection> connection, AcceptedMessages& accepted,
                           QueueName queue, std::uint64_t position, DeliveryCallbacks callbacks)
    : connection_(std::move(connection)),
      accepted_(accepted),
      queue_(std::move(queue)),
      callbacks_(std::move(callbacks)),
      confirmed_(position) {
    first_ = position;
    connection_->on_alarms(callbacks_.blocked);
}

void AmqpDelivery::add(Message message) {
    converted_ += message.stored ? 1U : 0U;
    message.stored.reset();
    if (make_publishable(message.properties, [this](const std::string& user_id) {
            return is_accepted_user(user_id);
        })) {
        ++renamed_;
    }
    if (!connection_->fits(message.properties)) {
        await_confirms();
        callbacks_.sending(confirmed_ + 1);
        pass_over("its properties and headers are larger than a frame");
    } else if (!is_accepted_size(message.body.size())) {
        add_alone(std::move(message));
    } else {
        batch_bytes_ += message.size();
        batch_.push_back(std::move(message));
        if (batch_.size() == messages_in_batch || batch_bytes_ >= bytes_in_batch) {
            flush();
        }
    }
}

// It takes a position, but no delivery tag.
void AmqpDelivery::skip() {
    await_confirms();
    callbacks_.sending(confirmed_ + 1);
    if (channel_start_) {
        ++*channel_start_;
    }
    callbacks_.confirmed(++confirmed_);
}

// The broker accepts another user's ID from a user with the tag `impersonator`.
bool AmqpDelivery::is_accepted_user(const std::string& user_id) {
    if (const auto known = accepted_.user_ids.find(user_id); known != accepted_.user_ids.end()) {
        return known->second;
    }
    BasicProperties properties;
    properties.user_id = user_id;
    return accepted_.user_ids[user_id] = probe(properties.encode(), 0);
}

// False: not known. Bodies that keep growing would each cost a round trip, so a probe looks ahead.
bool AmqpDelivery::is_accepted_size(std::size_t size) {
    if (size > accepted_.largest_body && ++accepted_.records > records_before_probing &&
        !accepted_.limit_is_near) {
        const auto ahead = size + size / 4;
        if (probe(BasicProperties().encode(), ahead)) {
            accepted_.largest_body = ahead;
        } else {
            accepted_.limit_is_near = true;
        }
    }
    return size <= accepted_.largest_body;
}

// Whether the broker accepts such a message. It is routed to no queue.
bool AmqpDelivery::probe(const std::string& properties, std::size_t size) {
    await_confirms();
    channel_start_.reset();
    connection_->open_channel();
    connection_->publish(random_uuid(), properties, std::string(size, '\0'), false);
    amqp_basic_qos_t barrier{};
    return connection_->call(AMQP_BASIC_QOS_METHOD, &barrier) != nullptr;
}

void AmqpDelivery::add_alone(Message message) {
    await_confirms();
    const auto size = message.body.size();
    batch_.push_back(std::move(message));
    publish_batch();
    await_confirms(confirmed_ + published_.size());
    const auto& refusal = connection_->refusal();
    if (published_.empty()) {
        accepted_.largest_body = size;
    } else if (refusal && refusal->code == AMQP_PRECONDITION_FAILED) {
        pass_over(refusal->text);
    } else {
        throw_failure();
    }
}

// Skips the first message after the confirmed ones.
void AmqpDelivery::pass_over(const std::string& reason) {
    published_.clear();
    channel_start_.reset();
    callbacks_.refused(reason);
    callbacks_.confirmed(++confirmed_);
}

void AmqpDelivery::flush() {
    if (batch_.empty()) {
        return;
    }
    if (channel_start_) {
        connection_->receive(0ms);
        await_confirms(batch_ends_.size() < unconfirmed_batches ? 0 : batch_ends_.front());
        if (has_failed()) {
            throw_failure();
        }
    }
    publish_batch();
}

// A fanout exchange ignores the key. The next attempt deletes one that a killed restore has left.
std::string AmqpDelivery::keep_routing_keys() {
    await_confirms();
    channel_start_.reset();
    connection_->open_channel();
    const auto name = restore_exchange_of(queue_.name);
    amqp_exchange_declare_t declare{};
    declare.exchange = amqp_bytes_of(name);
    declare.type = amqp_bytes_of("fanout");
    declare.auto_delete = 1;
    if (connection_->call(AMQP_EXCHANGE_DECLARE_METHOD, &declare) != nullptr) {
        exchange_ = name;
    }
    amqp_queue_bind_t bind{};
    bind.queue = amqp_bytes_of(queue_.name);
    bind.exchange = declare.exchange;
    if (connection_->call(AMQP_QUEUE_BIND_METHOD, &bind) != nullptr) {
        return {};
    }
    auto reason = connection_->refusal().value().text;
    end();
    return reason;
}

void AmqpDelivery::end() {
    if (const auto name = std::exchange(exchange_, {}); !name.empty()) {
        channel_start_.reset();
        if (connection_->refusal()) {
            connection_->open_channel();
        }
        amqp_exchange_delete_t request{};
        request.exchange = amqp_bytes_of(name);
        connection_->call(AMQP_EXCHANGE_DELETE_METHOD, &request);
    }
}

void AmqpDelivery::await_confirms() {
    flush();
    if (!published_.empty()) {
        await_confirms(confirmed_ + published_.size());
    }
    if (!published_.empty()) {
        throw_failure();
    }
}

void AmqpDelivery::publish_batch() {
    if (!channel_start_) {
        connection_->open_channel();
        amqp_confirm_select_t select{};
        connection_->call(AMQP_CONFIRM_SELECT_METHOD, &select);
        channel_start_ = confirmed_;
    }
    const auto batch_end = confirmed_ + published_.size() + batch_.size();
    callbacks_.sending(batch_end);
    batch_ends_.push_back(batch_end);
    if (batch_ends_.size() > unconfirmed_batches) {
        batch_ends_.pop_front();
    }
    batch_bytes_ = 0;
    connection_->cork(true);
    for (const auto& message : std::exchange(batch_, {})) {
        published_.push_back(Verdict::none);
        const bool has_key = !exchange_.empty() && message.routing_key != queue_.name;
        connection_->publish(has_key ? message.routing_key : queue_.name, message.properties,
                             message.body, true, has_key ? std::string_view(exchange_) : "");
    }
    connection_->cork(false);
}

// Returns early if the confirms can no longer arrive.
void AmqpDelivery::await_confirms(std::uint64_t position) {
    note_confirms();
    for (auto since = std::chrono::steady_clock::now(); confirmed_ < position && !has_failed();) {
        connection_->wait(since, confirm_step);
        note_confirms();
    }
}

void AmqpDelivery::note_confirms() {
    for (const auto& [tag, multiple, accepted] : connection_->take_confirms()) {
        // Behind the message that the tag names, among the published ones.
        const auto behind = *channel_start_ + tag;
        if (behind <= confirmed_ || behind - confirmed_ > published_.size()) {
            continue;
        }
        const auto count = behind - confirmed_;
        for (auto n = multiple ? 0 : count - 1; n < count; ++n) {
            if (published_[n] == Verdict::none) {
                published_[n] = accepted ? Verdict::accepted : Verdict::rejected;
            }
        }
        rejected_ = rejected_ || !accepted;
    }
    const auto before = confirmed_;
    for (; !published_.empty() && published_.front() == Verdict::accepted; ++confirmed_) {
        published_.pop_front();
    }
    if (confirmed_ != before) {
        callbacks_.confirmed(confirmed_);
    }
}

bool AmqpDelivery::has_failed() const {
    return rejected_ || connection_->returned() || connection_->refusal();
}

void AmqpDelivery::throw_failure() {
    if (connection_->returned()) {
        deleted_ = true;
        throw Error(ErrorCode::failed,
                    describe(queue_) + " no longer exists: the broker returned its messages",
                    "Find out who deleted it, and run the command again.");
    }
    if (rejected_) {
        throw Error(ErrorCode::failed, describe(queue_) + " rejects messages",
                    "It may be full (overflow: reject-publish), or have no leader. Drain it or "
                    "raise its limit, and run the command again.");
    }
    const auto& refusal = *connection_->refusal();
    const bool forbidden = refusal.code == AMQP_ACCESS_REFUSED;
    if (forbidden && confirmed_ == channel_start_) {
        published_.clear();
    }
    throw Error(ErrorCode::failed,
                "the broker refuses messages for " + describe(queue_) + ": " + refusal.text,
                forbidden ? "Give the user write permission for amq.default, the default "
                            "exchange, and run the command again."
                          : "See the broker's log.");
}

std::optional<DeliveryExtent> AmqpDelivery::settle() {
    const auto deadline = std::chrono::steady_clock::now() + settling_time;
    const auto is_due = [&] {
        return std::ranges::contains(published_, Verdict::none) && !connection_->refusal() &&
               !connection_->returned() && connection_->alarms().empty() &&
               std::chrono::steady_clock::now() < deadline;
    };
    try {
        connection_->cork(false);
        while (is_due()) {
            connection_->receive(confirm_step);
            note_confirms();
        }
    } catch (const Error&) {
        // The connection is lost: what is not confirmed stays in doubt.
    }
    if (!published_.empty()) {
        note_confirms();
    }
    while (!published_.empty() && published_.back() == Verdict::rejected) {
        published_.pop_back();
    }
    try {
        if (connection_->usable() && connection_->alarms().empty()) {
            end();
        }
    } catch (const Error&) {
        // An interrupt ends only the wait for the reply.
    }
    return DeliveryExtent{confirmed_, confirmed_ + published_.size()};
}

}  // namespace hot_backup
