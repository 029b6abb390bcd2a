#include "sidecar/transfer/source/queue_consumer.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/rabbitmq/message/message_properties.hpp"
#include "sidecar/transfer/amqp/amqp_connection.hpp"
#include "sidecar/transfer/amqp/amqp_socket.hpp"

#include <thread>
#include <utility>

namespace hot_backup {
namespace {

using Clock = std::chrono::steady_clock;
using namespace std::chrono_literals;

// A sandbox cancels all other consumers of a quorum queue (rabbit_hot_backup_retention.erl).
constexpr const char* consumer_tag = "rabbitmq-hot-backup";
// Messages that the broker sends ahead, and how many are acknowledged at once.
constexpr std::uint16_t prefetch = 2000;
constexpr std::uint64_t acknowledge_every = 500;
// How long a queue may give nothing although it has messages.
constexpr auto source_stall = 60s;
// For all attempts together: a newly booted broker on a busy machine may need several.
constexpr auto connecting_time = 3min;
constexpr auto between_attempts = 200ms;
// How long what is read may stay unacknowledged while the target takes nothing. From RabbitMQ 4.3
// on the consumer of a quorum queue says so itself; for all others see the sandbox's configuration.
constexpr std::chrono::milliseconds longest_wait = 24h * 30;

std::vector<std::string_view> added_headers(const AnyQueueType& type) {
    if (type == QueueType::quorum) {
        return {"x-delivery-count", "x-acquired-count"};
    }
    return type == QueueType::stream ? std::vector<std::string_view>{"x-stream-offset"}
                                     : std::vector<std::string_view>{};
}

}  // namespace

QueueConsumer::QueueConsumer(const AmqpAddress& address, const QueueName& queue,
                             const AnyQueueType& type, std::optional<std::uint64_t> count,
                             std::function<void()> while_waiting)
    : queue_(queue),
      type_(type),
      added_headers_(added_headers(type)),
      count_(count),
      while_waiting_(std::move(while_waiting)),
      end_mark_(count ? std::string() : random_uuid()),
      ended_(count == 0) {
    if (ended_) {
        return;
    }
    try {
        deadline_ = Clock::now() + connecting_time;
        connect(address);
        start_consuming();
    } catch (const Error& error) {
        throw_if_read_failure(error);
        throw;
    }
}

QueueConsumer::~QueueConsumer() = default;

void QueueConsumer::connect(const AmqpAddress& address) {
    const AmqpEndpoint endpoint{
        false, "127.0.0.1", address.port, {}, address.user, address.password, {}};
    while (!connection_) {
        try {
            connection_ = std::make_unique<AmqpConnection>(
                endpoint, queue_.vhost, [this] { wait(); }, AmqpConnection::Peer::sandbox);
        } catch (const AmqpUnanswered&) {
            if (Clock::now() >= deadline_) {
                throw;
            }
            wait();
            std::this_thread::sleep_for(between_attempts);
        }
    }
}

void QueueConsumer::start_consuming() {
    connection_->open_channel();
    amqp_basic_qos_t qos{0, prefetch, 0};
    connection_->call(AMQP_BASIC_QOS_METHOD, &qos);
    if (!count_) {
        const std::string no_properties(2, '\0');
        connection_->publish(queue_.name, no_properties, end_mark_, false);
    }
    amqp_table_entry_t argument{};
    if (type_ == QueueType::quorum) {
        argument.key = amqp_cstring_bytes("x-consumer-timeout");
        argument.value.kind = AMQP_FIELD_KIND_I64;
        argument.value.value.i64 = longest_wait.count();
    } else if (type_ == QueueType::stream) {
        argument.key = amqp_cstring_bytes("x-stream-offset");
        argument.value.kind = AMQP_FIELD_KIND_UTF8;
        argument.value.value.bytes = amqp_cstring_bytes("first");
    }
    amqp_basic_consume_t consume{};
    consume.queue = amqp_bytes_of(queue_.name);
    consume.consumer_tag = amqp_bytes_of(consumer_tag);
    consume.arguments = {type_ == QueueType::classic ? 0 : 1, &argument};
    if (connection_->call(AMQP_BASIC_CONSUME_METHOD, &consume) == nullptr) {
        throw Error(ErrorCode::failed, "consume: " + connection_->refusal()->text);
    }
}

std::optional<Message> QueueConsumer::next() try {
    if (ended_) {
        return std::nullopt;
    }
    deadline_ = Clock::now() + source_stall;
    Message message;
    const auto tag = connection_->receive_message(message);
    if (!count_ && message.body == end_mark_) {
        ended_ = true;
        return std::nullopt;
    }
    ended_ = ++read_ == count_;
    if (read_ % acknowledge_every == 0 || ended_) {
        connection_->acknowledge_up_to(tag);
    }
    message.properties = without_headers(message.properties, added_headers_);
    return message;
} catch (const Error& error) {
    throw_if_read_failure(error);
    throw;
}

void QueueConsumer::wait() {
    in_callback_ = true;
    while_waiting_();
    in_callback_ = false;
    if (Clock::now() >= deadline_) {
        throw Error(ErrorCode::failed,
                    "it delivered " + std::to_string(read_) + " messages" +
                        (count_ ? " of " + std::to_string(*count_) : std::string()) +
                        ", then nothing for a minute");
    }
}

// A connection error affects only this queue. The callback's errors, such as an interrupt or a lost
// target, pass unchanged.
void QueueConsumer::throw_if_read_failure(const Error& error) const {
    if (in_callback_) {
        return;
    }
    throw Error(ErrorCode::failed,
                "cannot read " + describe(queue_) + " of the backup: " + error.what(),
                "See the log of the sandbox broker.");
}

}  // namespace hot_backup
