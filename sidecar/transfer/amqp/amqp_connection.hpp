// AMQP connection: one connection to a vhost with one channel at a time, over librabbitmq.
//
// The library's own calls wait without end and cannot be interrupted, so frames are sent and
// received one by one here. Every function throws Error (unreachable) when the connection is lost.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/transfer/amqp/amqp_endpoint.hpp"
#include "sidecar/transfer/amqp/rabbitmq_c.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace hot_backup {

// The const_cast is safe because librabbitmq only reads the bytes.
inline amqp_bytes_t amqp_bytes_of(std::string_view text) {
    return {text.size(), const_cast<char*>(text.data())};
}

// A memory pool for values that librabbitmq decodes.
class AmqpPool {
public:
    AmqpPool() { init_amqp_pool(&pool_, 4096); }
    AmqpPool(const AmqpPool&) = delete;
    AmqpPool& operator=(const AmqpPool&) = delete;
    ~AmqpPool() { empty_amqp_pool(&pool_); }

    amqp_pool_t* get() noexcept { return &pool_; }

private:
    amqp_pool_t pool_{};
};

// Why the broker closed the channel or the connection.
struct AmqpRefusal {
    std::uint16_t code = 0;
    std::string text;
};

struct AmqpConfirm {
    std::uint64_t tag = 0;
    bool multiple = false;
    bool accepted = false;
};

class AmqpConnection {
public:
    // A sandbox's consumer idles as long as the target blocks, so it has no heartbeats. It also
    // skips the closing handshake, which would have to read all prefetched messages.
    enum class Peer { target, sandbox };

    // Logs in. `while_waiting` is called often during every wait, and throws to end it.
    AmqpConnection(const AmqpEndpoint& endpoint, std::string vhost,
                   std::function<void()> while_waiting, Peer peer = Peer::target);
    ~AmqpConnection();

    const std::string& vhost() const noexcept { return vhost_; }
    // Empty if the broker does not report the property.
    std::string server_property(std::string_view name) const;
    // False if the connection is lost or closed, or a request or message was abandoned halfway.
    bool usable() const noexcept { return !closed_ && !busy_; }
    // Why the channel is closed; none while it is open.
    const std::optional<AmqpRefusal>& refusal() const noexcept { return refusal_; }
    // The alarms for which the broker blocks this connection: "memory", "disk".
    const std::vector<std::string>& alarms() const noexcept { return alarms_; }
    // Whether the broker returned a message on this channel. Later confirms are discarded.
    bool returned() const noexcept { return returned_; }
    std::vector<AmqpConfirm> take_confirms() { return std::exchange(confirms_, {}); }
    // Called during a wait when alarms() has changed.
    void on_alarms(std::function<void(const std::vector<std::string>&)> listener);

    // Replaces the channel with a new one.
    void open_channel();
    // Returns the decoded reply, which lasts until the next call of any function. Null: see
    // refusal().
    const void* call(amqp_method_number_t method, void* request);

    std::size_t frame_max() const;
    // Whether one frame holds these properties, as the protocol demands.
    bool fits(std::string_view properties) const;
    // Does nothing once the channel is closed.
    void publish(std::string_view routing_key, std::string_view properties, std::string_view body,
                 bool mandatory, std::string_view exchange = {});
    // While it is on, the kernel sends only full packets.
    void cork(bool on);

    // After basic.consume, use only these two: other functions discard deliveries. Waits for the
    // next message, and returns its delivery tag.
    std::uint64_t receive_message(Message& message);
    void acknowledge_up_to(std::uint64_t tag);

    // Handles pending frames, waiting up to `time` for the first one. Sends heartbeats.
    void receive(std::chrono::milliseconds time);
    // One step of a wait that began or last made progress at `since`, which an alarm resets.
    void wait(std::chrono::steady_clock::time_point& since, std::chrono::milliseconds time);

private:
    void log_in(const AmqpEndpoint& endpoint);
    std::optional<amqp_frame_t> receive_frame(std::chrono::milliseconds time);
    amqp_frame_t await_frame(std::uint8_t type);
    void handle(const amqp_method_t& method);
    void handle_close(const amqp_method_t& method);
    void send(const amqp_frame_t& frame, std::size_t size);
    bool is_writable(std::chrono::milliseconds time) const;
    void check(int status);
    [[noreturn]] void lose(const std::string& cause);

    std::unique_ptr<amqp_connection_state_t_, int (*)(amqp_connection_state_t)> state_;
    Peer peer_;
    std::string name_;
    std::string vhost_;
    std::function<void()> while_waiting_;
    std::function<void(const std::vector<std::string>&)> alarm_listener_;
    std::vector<std::string> alarms_;
    std::vector<std::string> reported_alarms_;
    std::optional<AmqpRefusal> refusal_ = AmqpRefusal();
    std::vector<AmqpConfirm> confirms_;
    amqp_method_number_t awaited_ = 0;
    const void* reply_ = nullptr;
    std::size_t unchecked_bytes_ = 0;  // sent since the socket was last seen to be writable
    AmqpPool properties_pool_;
    bool returned_ = false;
    bool closed_ = false;
    bool busy_ = false;
};

}  // namespace hot_backup
