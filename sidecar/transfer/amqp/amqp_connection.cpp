#include "sidecar/transfer/amqp/amqp_connection.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/transfer/amqp/amqp_socket.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <span>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

constexpr amqp_channel_t only_channel = 1;
constexpr int largest_frame = 128 * 1024;
constexpr int heartbeat_seconds = 60;
constexpr timeval login_time{20, 0};
constexpr auto wait_step = 100ms;
constexpr auto stall_time = 5min;
constexpr auto closing_time = 1s;
// A writable socket accepts this many bytes without blocking.
constexpr std::size_t safe_write = 16 * 1024;
// The size of a content header frame without its properties, and roughly that of a method frame.
constexpr std::size_t header_overhead = 20;

std::string text_of_bytes(amqp_bytes_t bytes) {
    return bytes.len == 0 ? std::string()
                          : std::string(static_cast<const char*>(bytes.bytes), bytes.len);
}

template <class Close>
AmqpRefusal refusal_of(const amqp_method_t& method) {
    const auto& close = *static_cast<const Close*>(method.decoded);
    return {close.reply_code, text_of_bytes(close.reply_text)};
}

// Parses a reason such as "low on disk & memory".
std::vector<std::string> alarms_of(const std::string& reason) {
    std::vector<std::string> alarms;
    for (const char* alarm : {"disk", "memory"}) {
        if (reason.contains(alarm)) {
            alarms.emplace_back(alarm);
        }
    }
    return alarms.empty() ? std::vector{reason} : alarms;
}

amqp_table_entry_t table_entry(const char* key, std::uint8_t kind) {
    amqp_table_entry_t entry{};
    entry.key = amqp_cstring_bytes(key);
    entry.value.kind = kind;
    return entry;
}

amqp_frame_t frame_of_type(std::uint8_t type) {
    amqp_frame_t frame{};
    frame.frame_type = type;
    frame.channel = only_channel;
    return frame;
}

const char* login_hint(const AmqpRefusal& refusal) {
    if (refusal.text.contains("connection limit")) {
        return "Close other connections or raise the limit. A restore needs two connections.";
    }
    return refusal.code == AMQP_NOT_ALLOWED
               ? "AMQP cannot create a vhost: create it and give the user permissions in it, "
                 "or name another one at the end of the URL."
               : "Check the user in the URL and the password.";
}

}  // namespace

AmqpConnection::AmqpConnection(const AmqpEndpoint& endpoint, std::string vhost,
                               std::function<void()> while_waiting, Peer peer)
    : state_(amqp_new_connection(), amqp_destroy_connection),
      peer_(peer),
      name_(endpoint.name()),
      vhost_(std::move(vhost)),
      while_waiting_(std::move(while_waiting)) {
    open_amqp_socket(state_.get(), endpoint, login_time);
    log_in(endpoint);
}

// Without this handshake the broker logs a warning.
AmqpConnection::~AmqpConnection() {
    if (peer_ == Peer::sandbox || !usable() || !alarms_.empty() || !is_writable(0ms)) {
        return;
    }
    const timeval timeout{closing_time.count(), 0};
    amqp_set_rpc_timeout(state_.get(), &timeout);
    amqp_connection_close(state_.get(), AMQP_REPLY_SUCCESS);
}

void AmqpConnection::log_in(const AmqpEndpoint& endpoint) {
    auto capability = table_entry("connection.blocked", AMQP_FIELD_KIND_BOOLEAN);
    capability.value.value.boolean = 1;
    std::array entries{table_entry("capabilities", AMQP_FIELD_KIND_TABLE),
                       table_entry("connection_name", AMQP_FIELD_KIND_UTF8)};
    entries[0].value.value.table = {1, &capability};
    entries[1].value.value.bytes = amqp_cstring_bytes("rabbitmq-hot-backup");
    const amqp_table_t properties{static_cast<int>(entries.size()), entries.data()};

    amqp_set_handshake_timeout(state_.get(), &login_time);
    amqp_set_rpc_timeout(state_.get(), &login_time);
    const bool by_certificate = !endpoint.user && !endpoint.files.cert_file.empty();
    // With EXTERNAL, RabbitMQ ignores this name, and the library takes no empty one.
    const auto user = endpoint.user.value_or("guest");
    const int heartbeat = peer_ == Peer::target ? heartbeat_seconds : 0;
    const auto reply = amqp_login_with_properties(
        state_.get(), vhost_.c_str(), 0, largest_frame, heartbeat, &properties,
        by_certificate ? AMQP_SASL_METHOD_EXTERNAL : AMQP_SASL_METHOD_PLAIN, user.c_str(),
        endpoint.password.value_or("guest").c_str());
    if (reply.reply_type == AMQP_RESPONSE_NORMAL) {
        return;
    }
    const auto what = "cannot log in to vhost " + vhost_ + " of " + name_ +
                      (by_certificate ? " with the client certificate: " : " as " + user + ": ");
    if (reply.reply_type != AMQP_RESPONSE_SERVER_EXCEPTION ||
        reply.reply.id != AMQP_CONNECTION_CLOSE_METHOD) {
        throw AmqpUnanswered(
            {ErrorCode::unreachable, what + amqp_error_string2(reply.library_error),
             "Check that the port serves AMQP 0-9-1, whether it needs amqps:// or a "
             "client certificate (--amqp-cert-file), and the user in the URL."});
    }
    const auto refused = refusal_of<amqp_connection_close_t>(reply.reply);
    throw Error(ErrorCode::unreachable, what + refused.text, login_hint(refused));
}

std::string AmqpConnection::server_property(std::string_view name) const {
    const auto* table = amqp_get_server_properties(state_.get());
    for (const auto& entry :
         std::span(table->entries, static_cast<std::size_t>(table->num_entries))) {
        if (text_of_bytes(entry.key) == name && entry.value.kind == AMQP_FIELD_KIND_UTF8) {
            return text_of_bytes(entry.value.value.bytes);
        }
    }
    return {};
}

void AmqpConnection::on_alarms(std::function<void(const std::vector<std::string>&)> listener) {
    alarm_listener_ = std::move(listener);
}

void AmqpConnection::open_channel() {
    amqp_channel_close_t close{AMQP_REPLY_SUCCESS, amqp_empty_bytes, 0, 0};
    call(AMQP_CHANNEL_CLOSE_METHOD, &close);
    if (closed_) {
        lose(refusal_ ? refusal_->text : "it was closed");
    }
    refusal_.reset();
    confirms_.clear();
    returned_ = false;
    amqp_channel_open_t open{amqp_empty_bytes};
    if (call(AMQP_CHANNEL_OPEN_METHOD, &open) == nullptr) {
        lose(refusal_->text);
    }
}

const void* AmqpConnection::call(amqp_method_number_t method, void* request) {
    if (refusal_) {
        return nullptr;
    }
    busy_ = true;
    auto frame = frame_of_type(AMQP_FRAME_METHOD);
    frame.payload.method = {method, request};
    send(frame, safe_write);
    // Of each method that is called here, the reply has the next number.
    awaited_ = refusal_ ? 0 : method + 1;
    // If both sides close the channel at once, each still answers the other.
    const auto is_refused = [&] {
        return closed_ || (refusal_ && method != AMQP_CHANNEL_CLOSE_METHOD);
    };
    reply_ = nullptr;
    for (auto since = std::chrono::steady_clock::now(); awaited_ != 0 && !is_refused();) {
        wait(since, wait_step);
    }
    awaited_ = 0;
    busy_ = false;
    return reply_;
}

std::size_t AmqpConnection::frame_max() const {
    return static_cast<std::size_t>(amqp_get_frame_max(state_.get()));
}

bool AmqpConnection::fits(std::string_view properties) const {
    return properties.size() + header_overhead <= frame_max();
}

void AmqpConnection::publish(std::string_view routing_key, std::string_view properties,
                             std::string_view body, bool mandatory, std::string_view exchange) {
    recycle_amqp_pool(properties_pool_.get());
    auto header = frame_of_type(AMQP_FRAME_HEADER);
    header.payload.properties.class_id = AMQP_BASIC_CLASS;
    header.payload.properties.body_size = body.size();
    if (amqp_decode_properties(AMQP_BASIC_CLASS, properties_pool_.get(), amqp_bytes_of(properties),
                               &header.payload.properties.decoded) < 0) {
        refuse_properties();
    }
    amqp_basic_publish_t request{0, amqp_bytes_of(exchange), amqp_bytes_of(routing_key),
                                 mandatory ? 1 : 0, 0};
    auto method = frame_of_type(AMQP_FRAME_METHOD);
    method.payload.method = {AMQP_BASIC_PUBLISH_METHOD, &request};

    busy_ = true;
    send(method, header_overhead + exchange.size() + routing_key.size());
    send(header, header_overhead + properties.size());
    const auto most = std::min(safe_write, frame_max() - header_overhead);
    for (std::size_t at = 0; at < body.size() && !refusal_; at += most) {
        auto part = frame_of_type(AMQP_FRAME_BODY);
        part.payload.body_fragment = amqp_bytes_of(body.substr(at, most));
        send(part, part.payload.body_fragment.len);
    }
    busy_ = false;
}

void AmqpConnection::cork(bool on) {
    const int value = on ? 1 : 0;
    ::setsockopt(amqp_get_sockfd(state_.get()), IPPROTO_TCP, TCP_CORK, &value, sizeof value);
}

void AmqpConnection::send(const amqp_frame_t& frame, std::size_t size) {
    unchecked_bytes_ += size;
    if (unchecked_bytes_ >= safe_write) {
        auto since = std::chrono::steady_clock::now();
        while (!refusal_ && !is_writable(wait_step)) {
            wait(since, 0ms);
        }
        unchecked_bytes_ = size;
    }
    if (refusal_) {
        return;
    }
    if (const int status = amqp_send_frame(state_.get(), &frame); status < 0) {
        // The broker may have said why.
        receive(0ms);
        if (!closed_) {
            check(status);
        }
    }
}

bool AmqpConnection::is_writable(std::chrono::milliseconds time) const {
    pollfd socket{amqp_get_sockfd(state_.get()), POLLOUT, 0};
    return ::poll(&socket, 1, static_cast<int>(time.count())) > 0;
}

void AmqpConnection::wait(std::chrono::steady_clock::time_point& since,
                          std::chrono::milliseconds time) {
    while_waiting_();
    receive(time);
    if (alarm_listener_ && alarms_ != reported_alarms_) {
        reported_alarms_ = alarms_;
        alarm_listener_(alarms_);
    }
    const auto now = std::chrono::steady_clock::now();
    if (!alarms_.empty()) {
        since = now;
    } else if (now - since > stall_time) {
        lose("no response for five minutes");
    }
}

void AmqpConnection::receive(std::chrono::milliseconds time) {
    reply_ = nullptr;
    // The next frame would overwrite a reply.
    while (!closed_ && reply_ == nullptr && receive_frame(time)) {
        time = 0ms;
    }
}

// The frame is valid until the next one is received.
std::optional<amqp_frame_t> AmqpConnection::receive_frame(std::chrono::milliseconds time) {
    amqp_maybe_release_buffers(state_.get());
    amqp_frame_t frame{};
    const timeval timeout{time.count() / 1000, time.count() % 1000 * 1000};
    const int status = amqp_simple_wait_frame_noblock(state_.get(), &frame, &timeout);
    if (status == AMQP_STATUS_TIMEOUT) {
        return std::nullopt;
    }
    check(status);
    // Other frames are the content of a delivered or returned message.
    if (frame.frame_type == AMQP_FRAME_METHOD) {
        handle(frame.payload.method);
    }
    return frame;
}

amqp_frame_t AmqpConnection::await_frame(std::uint8_t type) {
    for (;; while_waiting_()) {
        const auto frame = receive_frame(wait_step);
        if (refusal_) {
            lose(refusal_->text);
        }
        if (frame && frame->frame_type == type) {
            return *frame;
        }
        if (frame && frame->channel == only_channel) {
            lose("a frame out of order");
        }
    }
}

std::uint64_t AmqpConnection::receive_message(Message& message) {
    amqp_method_t method{};
    while (method.id != AMQP_BASIC_DELIVER_METHOD) {
        method = await_frame(AMQP_FRAME_METHOD).payload.method;
        if (method.id == AMQP_BASIC_CANCEL_METHOD) {
            lose("the queue ended");
        }
    }
    const auto deliver = *static_cast<const amqp_basic_deliver_t*>(method.decoded);
    message.exchange = text_of_bytes(deliver.exchange);
    message.routing_key = text_of_bytes(deliver.routing_key);
    const auto header = await_frame(AMQP_FRAME_HEADER).payload.properties;
    message.properties = text_of_bytes(header.raw);
    message.body.reserve(header.body_size);
    while (message.body.size() < header.body_size) {
        const auto part = await_frame(AMQP_FRAME_BODY).payload.body_fragment;
        message.body.append(static_cast<const char*>(part.bytes), part.len);
    }
    return deliver.delivery_tag;
}

void AmqpConnection::acknowledge_up_to(std::uint64_t tag) {
    check(amqp_basic_ack(state_.get(), only_channel, tag, 1));
}

void AmqpConnection::handle(const amqp_method_t& method) {
    if (method.id == awaited_) {
        awaited_ = 0;
        reply_ = method.decoded;
    } else if (method.id == AMQP_BASIC_ACK_METHOD && !returned_) {
        const auto& ack = *static_cast<const amqp_basic_ack_t*>(method.decoded);
        confirms_.push_back({ack.delivery_tag, ack.multiple != 0, true});
    } else if (method.id == AMQP_BASIC_NACK_METHOD && !returned_) {
        const auto& nack = *static_cast<const amqp_basic_nack_t*>(method.decoded);
        confirms_.push_back({nack.delivery_tag, nack.multiple != 0, false});
    } else if (method.id == AMQP_BASIC_RETURN_METHOD) {
        returned_ = true;
    } else if (method.id == AMQP_CONNECTION_BLOCKED_METHOD) {
        alarms_ = alarms_of(
            text_of_bytes(static_cast<const amqp_connection_blocked_t*>(method.decoded)->reason));
    } else if (method.id == AMQP_CONNECTION_UNBLOCKED_METHOD) {
        alarms_.clear();
    } else if (method.id == AMQP_CHANNEL_CLOSE_METHOD ||
               method.id == AMQP_CONNECTION_CLOSE_METHOD) {
        handle_close(method);
    }
}

void AmqpConnection::handle_close(const amqp_method_t& method) {
    if (method.id == AMQP_CHANNEL_CLOSE_METHOD) {
        refusal_ = refusal_of<amqp_channel_close_t>(method);
        amqp_channel_close_ok_t answer{};
        check(amqp_send_method(state_.get(), only_channel, AMQP_CHANNEL_CLOSE_OK_METHOD, &answer));
        return;
    }
    refusal_ = refusal_of<amqp_connection_close_t>(method);
    closed_ = true;
    amqp_connection_close_ok_t answer{};
    amqp_send_method(state_.get(), 0, AMQP_CONNECTION_CLOSE_OK_METHOD, &answer);
    // Any other reason is the answer to a request, such as one for an unknown exchange type.
    if (refusal_->code == AMQP_CONNECTION_FORCED) {
        lose(refusal_->text);
    }
}

void AmqpConnection::check(int status) {
    if (status < 0) {
        lose(amqp_error_string2(status));
    }
}

void AmqpConnection::lose(const std::string& cause) {
    closed_ = true;
    throw Error(ErrorCode::unreachable, "the connection to " + name_ + " was lost: " + cause,
                "Try again when the broker is running.");
}

}  // namespace hot_backup
