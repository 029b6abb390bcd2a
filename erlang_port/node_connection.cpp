#include "erlang_port/node_connection.hpp"

#include "erlang_port/ei_socket.hpp"
#include "erlang_port/external_term.hpp"
#include "erlang_port/libei_setup.hpp"
#include "erlang_port/shared_port.hpp"
#include "sidecar/base/error.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <random>

namespace erlang {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCause;
using hot_backup::ErrorCode;
using Received = Channel::Received;

// Operations of the distribution protocol ("Distribution Protocol", section "Protocol between
// connected nodes"). The _tt forms carry a trace token; libei negotiates no other variants.
enum class Operation : std::uint64_t {
    send = 2,
    exit = 3,
    reg_send = 6,
    exit2 = 8,
    send_tt = 12,
    exit_tt = 13,
    exit2_tt = 18,
    send_sender = 22,
    send_sender_tt = 23,
};

constexpr char pass_through = 'p';
constexpr std::chrono::milliseconds interrupt_interval(100);
// A control message in front of a message takes some bytes more.
constexpr std::size_t frame_cap = max_message + 64UL * 1024;

struct OwnName {
    std::string alive;
    std::string host;
};

// Every name that ever connects takes an atom of the node for good, so there are only some thousand
// of them. The host part is a label that nobody resolves; it has the form that the node's kind of
// names asks for.
OwnName own_name(bool long_names) {
    static std::atomic<unsigned> connections{0};
    const auto number = std::to_string(::getpid() % 10'000) + "_" + std::to_string(++connections);
    auto host = this_host();
    if (!long_names) {
        host = short_host_name(host);
    } else if (!host.contains('.')) {
        host += ".localdomain";
    }
    return {"hot_backup_" + number, host.substr(0, EI_MAXHOSTNAMELEN)};
}

Term own_pid(ei_cnode& self) {
    std::array<char, 1024> bytes{};
    int length = 0;
    if (ei_encode_pid(bytes.data(), &length, ei_self(&self)) < 0) {
        throw Error(ErrorCode::failed, "cannot create an Erlang pid", hot_backup::bug_hint);
    }
    return decode_item({bytes.data(), static_cast<std::size_t>(length)});
}

[[noreturn]] void fail_connect(const std::string& node, int error) {
    if (error == ETIMEDOUT) {
        throw Error(ErrorCode::unreachable, "the node " + node + " does not respond",
                    "Check that the broker is not overloaded or suspended (SIGSTOP), and that no "
                    "firewall blocks the connection.");
    }
    throw Error(ErrorCode::unreachable,
                "cannot connect to the node " + node + ": " + std::strerror(error),
                "The broker may have just stopped. Otherwise check that its distribution port "
                "is reachable.");
}

// The time for each step begins after the name server has answered.
TcpSocket connect_to_node(const NodeOptions& options, const std::string& alive,
                          const std::string& host) {
    TcpSocket socket;
    const auto deadline = [&] { return Clock::now() + options.timeout; };
    const auto connect = [&](const Endpoint& endpoint) {
        return socket.connect(endpoint, {deadline(), options.interrupt});
    };
    int error = 0;
    if (options.loopback_port) {
        error = connect({loopback_addresses(options.lookup), *options.loopback_port});
    } else {
        const auto addresses = epmd_addresses(host, options.lookup);
        const auto port = epmd_port_of(alive, host, addresses, deadline(), options.interrupt);
        error = connect({addresses, port});
        // inet_dist_use_interface may keep a node of this machine from loopback.
        if (error != 0 && is_own_host(host)) {
            error = connect({resolve_host(host, options.lookup), port});
        }
    }
    if (error != 0) {
        fail_connect(alive + "@" + host, error);
    }
    return socket;
}

[[noreturn]] void fail_handshake(const std::string& node, const HandshakeSocket& socket,
                                 const std::optional<TlsTunnel>& tunnel, int error) {
    const auto rejected = "the node " + node + " rejected the connection: ";
    if (socket.received_tls_alert()) {
        throw Error(ErrorCode::unreachable, rejected + "it requires TLS",
                    "Set RABBITMQ_CTL_ERL_ARGS as for rabbitmqctl, run the command as a user who "
                    "can read rabbitmq-env.conf, or pass an -ssl_dist_optfile with --tls.");
    }
    if (error == ETIMEDOUT) {
        fail_connect(node, error);
    }
    if (tunnel) {
        tunnel->throw_if_rejected();
    }
    if (!socket.answered_challenge) {
        throw Error(ErrorCode::unreachable, rejected + "it did not ask for the cookie",
                    "The broker's log has the reason. The node may be stopping, allow only "
                    "certain nodes, or have a connection of the same name: then try again.");
    }
    throw Error(
        ErrorCode::unreachable, rejected + "the Erlang cookie is probably wrong",
        "Use the cookie of the broker's user (usually /var/lib/rabbitmq/.erlang.cookie). If the "
        "cookie is correct, check the broker's log.",
        ErrorCause::cookie);
}

// Returns our pid.
Term perform_handshake(const std::string& node, const NodeOptions& options, const OwnName& own,
                       int fd, const std::optional<TlsTunnel>& tunnel) {
    static const bool started = start_libei();
    // The creation tells our pids from those of an earlier connection of the same name.
    const auto creation = std::random_device{}() | 1U;
    ei_cnode self{};
    const auto full_name = own.alive + "@" + own.host;
    HandshakeSocket socket{.fd = fd, .in_tls = tunnel.has_value()};
    if (!started || options.cookie.size() > EI_MAX_COOKIE_SIZE ||
        ei_connect_xinit_ussi(&self, own.host.c_str(), own.alive.c_str(), full_name.c_str(),
                              nullptr, options.cookie.c_str(), creation, &connected_socket(),
                              sizeof(ei_socket_callbacks), &socket) < 0) {
        throw Error(
            ErrorCode::failed,
            "cannot initialize Erlang distribution: the host name or the cookie is too "
            "long, or a system resource is exhausted",
            "Check the host name, the cookie and the open file limit (`ulimit -n`).",
            options.cookie.size() > EI_MAX_COOKIE_SIZE ? ErrorCause::cookie : ErrorCause::none);
    }
    in_addr unused{};
    const bool accepted =
        ei_xconnect_host_port_tmo(
            &self, &unused, 0, static_cast<unsigned>(std::max<long>(options.timeout.count(), 1))) >=
        0;
    const int error = erl_errno;
    if (accepted) {
        ei_close_connection(fd);  // only makes libei forget the socket
    }
    if (options.interrupt) {
        options.interrupt();
    }
    if (!accepted) {
        fail_handshake(node, socket, tunnel, error);
    }
    return own_pid(self);
}

}  // namespace

NodeConnection::NodeConnection(const NodeOptions& options) : interrupt_(options.interrupt) {
    const auto at = options.node.find('@');
    const auto alive = options.node.substr(0, at);
    const auto host = at == std::string::npos
                          ? (options.long_names ? this_host() : short_host_name(this_host()))
                          : options.node.substr(at + 1);
    if (alive.empty() || host.empty() || alive.size() > EI_MAXALIVELEN) {
        throw Error(ErrorCode::usage, "invalid node name \"" + options.node + "\"",
                    "Expected NAME@HOST, such as rabbit@broker-1.");
    }
    node_ = alive + "@" + host;
    if (options.through_port && connect_through_port(Clock::now() + options.timeout)) {
        return;
    }
    socket_ = connect_to_node(options, alive, host);
    if (options.tls) {
        tunnel_.emplace(*options.tls, host, std::move(socket_),
                        Patience{Clock::now() + options.timeout, options.interrupt});
    }
    const int fd = tunnel_ ? tunnel_->plain_end() : socket_.fd();
    const auto own = own_name(options.long_names || host.contains('.'));
    self_ = perform_handshake(node_, options, own, fd, tunnel_);
    frames_.emplace(fd, fd, "the node " + node_, frame_cap);
}

bool NodeConnection::connect_through_port(Clock::time_point deadline) {
    auto channel = open_port_channel();
    if (!channel) {
        return false;
    }
    channel->send(tuple({atom("connect"), binary(node_)}), deadline);
    auto answer = channel->receive(deadline);
    if (answer.what == Received::What::message) {
        self_ = std::move(answer.message);
        port_ = std::move(channel);
    } else if (answer.what == Received::What::timeout) {
        fail_connect(node_, ETIMEDOUT);
    } else if (is_port_owner(node_)) {
        fail_connect(node_, EPIPE);
    }
    return port_ != nullptr;
}

void NodeConnection::send(const Term& to, const Term& message, Clock::time_point deadline) {
    if (port_) {
        port_->send(tuple({to, message}), deadline);
        return;
    }
    const auto code = [](Operation operation) {
        return integer(static_cast<std::uint64_t>(operation));
    };
    // The next frame is probably like the last, and growing would copy it several times.
    std::string bytes;
    bytes.reserve(last_frame_size_ + last_frame_size_ / 8);
    bytes += pass_through;
    encode_message(to.as<Atom>() != nullptr
                       ? tuple({code(Operation::reg_send), self_, atom(""), to})
                       : tuple({code(Operation::send), atom(""), to}),
                   bytes);
    encode_message(message, bytes);
    last_frame_size_ = bytes.size();
    frames_->write(bytes, deadline);
}

Term NodeConnection::rpc(const std::string& module, const std::string& function,
                         std::vector<Term> arguments, std::chrono::milliseconds timeout) {
    const auto deadline = Clock::now() + timeout;
    const auto tag = integer(++last_call_);
    // A gen_server call to rpc's own server. Unlike its older message for C nodes, the answer
    // carries our tag, so a late answer is not taken for the next one.
    const auto request = tuple({atom("$gen_call"), tuple({self_, tag}),
                                tuple({atom("call"), atom(module), atom(function),
                                       list(std::move(arguments)), atom("user")})});
    send(atom("rex"), request, deadline);
    while (true) {
        look_for_interrupt();
        const auto now = Clock::now();
        auto received = receive_from_node(std::min(deadline, now + interrupt_interval));
        if (received.what == Received::What::closed) {
            throw Error(ErrorCode::unreachable, "the node " + node_ + " closed the connection",
                        "The broker may have stopped. Check its log.");
        }
        if (received.what == Received::What::timeout) {
            if (now < deadline) {
                continue;
            }
            throw Error(ErrorCode::unreachable,
                        "the node " + node_ + " did not answer " + module + ":" + function +
                            " within " + std::to_string(timeout.count()) + " ms",
                        broker_hint);
        }
        const auto* answered = received.message.element(0);
        if (answered != nullptr && answered->as_unsigned() && received.message.element(1)) {
            if (*answered == tag) {
                return *received.message.element(1);
            }
        } else {
            keep(std::move(received.message));
        }
    }
}

void NodeConnection::keep(Term message) {
    if (early_.size() == max_early) {
        throw Error(ErrorCode::unreachable,
                    "the node " + node_ + " sent more than " + std::to_string(max_early) +
                        " messages instead of a reply",
                    broker_hint);
    }
    early_.push_back(std::move(message));
}

void NodeConnection::look_for_interrupt() const {
    if (interrupt_) {
        interrupt_();
    }
}

Term NodeConnection::call(const std::string& module, const std::string& function,
                          std::vector<Term> arguments, std::chrono::milliseconds timeout) {
    auto result = rpc(module, function, std::move(arguments), timeout);
    if (const auto* tag = result.element(0); tag != nullptr && tag->is_atom("badrpc")) {
        throw Error(ErrorCode::failed,
                    module + ":" + function + " failed on node " + node_ + ": " +
                        to_string(*result.element(1)),
                    broker_hint);
    }
    return result;
}

Received NodeConnection::receive(Clock::time_point deadline) {
    if (!early_.empty()) {
        Received received{Received::What::message, std::move(early_.front())};
        early_.pop_front();
        return received;
    }
    return receive_from_node(deadline);
}

Received NodeConnection::receive_from_node(Clock::time_point deadline) {
    if (port_) {
        return port_->receive(deadline);
    }
    while (!closed_) {
        switch (frames_->read(deadline)) {
            case Frames::Status::timeout:
                return {};
            case Frames::Status::closed:
                closed_ = true;
                break;
            case Frames::Status::frame:
                if (frames_->frame().empty()) {
                    // A tick. Any frame tells the node that we live.
                    frames_->write({}, Clock::now() + std::chrono::seconds(10));
                } else if (auto received = read_frame(frames_->frame())) {
                    return std::move(*received);
                }
        }
    }
    return {Received::What::closed, {}};
}

std::optional<Received> NodeConnection::read_frame(std::string_view frame) {
    if (frame.size() < 2 || frame[0] != pass_through || frame[1] != version_byte) {
        throw Error(ErrorCode::failed,
                    "the node " + node_ +
                        " sent a frame that is invalid in the distribution protocol for C nodes",
                    "Check that the peer is an Erlang node. If it is, report this as a bug and "
                    "include its Erlang version.");
    }
    const auto length = check_term(frame, 2).length;
    const auto control = decode_item(frame.substr(2, length));
    const auto* operation = control.element(0);
    switch (static_cast<Operation>(operation ? operation->as_unsigned().value_or(0) : 0)) {
        case Operation::send:
        case Operation::send_tt:
        case Operation::send_sender:
        case Operation::send_sender_tt:
            return Received{Received::What::message, decode_message(frame.substr(2 + length))};
        case Operation::exit:
        case Operation::exit2:
        case Operation::exit_tt:
        case Operation::exit2_tt:
            // What would end a process ends the connection.
            closed_ = true;
            return std::nullopt;
        default:
            // Links and monitors that others set up need no answer: they fire when the connection
            // goes. What comes for a registered name (net_adm:ping, a call to every node) is not
            // from the plugin, and must not be taken for a message of it.
            return std::nullopt;
    }
}

}  // namespace erlang
