#include "erlang_port/shared_port.hpp"

#include "erlang_port/external_term.hpp"
#include "erlang_port/frame.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/environment.hpp"

#include <fcntl.h>
#include <sys/socket.h>

#include <array>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <iostream>
#include <map>
#include <mutex>
#include <set>
#include <system_error>

namespace erlang {
namespace {

using hot_backup::Descriptor;

constexpr char packet_marker = '\xff';
constexpr std::size_t packet_header_size = 9;
constexpr std::uint64_t output_channel = 0;
constexpr std::size_t relay_step = 64UL * 1024;
// The protocol's windows keep a channel's unread bytes far below this.
constexpr std::size_t channel_backlog_limit = 2 * max_message;
constexpr std::chrono::seconds port_close_timeout(10);

bool write_fully(const Descriptor& to, std::string_view bytes) {
    while (!bytes.empty()) {
        const auto count =
            hot_backup::retry([&] { return ::write(to.number(), bytes.data(), bytes.size()); });
        if (count < 0) {
            return false;
        }
        bytes.remove_prefix(static_cast<std::size_t>(count));
    }
    return true;
}

// False at the end of the input.
bool read_at_least(const Descriptor& from, std::string& buffer, std::size_t size) {
    while (buffer.size() < size) {
        const auto before = buffer.size();
        buffer.resize(before + relay_step);
        const auto count = hot_backup::retry(
            [&] { return ::read(from.number(), buffer.data() + before, relay_step); });
        if (count <= 0) {
            return false;
        }
        buffer.resize(before + static_cast<std::size_t>(count));
    }
    return true;
}

// Replaces a standard descriptor with a socket. Unlike a pipe, a socket can be shut down while
// child processes still have it open.
struct DivertedStream {
    explicit DivertedStream(int standard) : port(::fcntl(standard, F_DUPFD_CLOEXEC, 0)) {
        std::array<int, 2> ends{};
        if (!port || ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
            throw std::system_error(errno, std::generic_category(), "cannot share the port");
        }
        command = Descriptor(ends[0]);
        ::dup2(Descriptor(ends[1]).number(), standard);
    }

    Descriptor port;
    Descriptor command;
};

class PortMultiplexer {
public:
    explicit PortMultiplexer(std::string owner) : owner_(std::move(owner)) {}

    const std::string& owner() const { return owner_; }

    std::uint64_t open() {
        const std::lock_guard lock(mutex_);
        inboxes_[++last_channel_] = {};
        open_in_plugin_.insert(last_channel_);
        return last_channel_;
    }

    void close(std::uint64_t channel) {
        write_packet(channel, {});
        const std::lock_guard lock(mutex_);
        inboxes_.erase(channel);
    }

    // False if the channel is closed.
    bool send(std::uint64_t channel, std::string_view body) {
        if (const std::lock_guard lock(mutex_); !is_open(channel)) {
            return false;
        }
        return write_packet(channel, body);
    }

    Channel::Received receive(std::uint64_t channel, Clock::time_point deadline) {
        using Outcome = Channel::Received::What;
        std::unique_lock lock(mutex_);
        auto& inbox = inboxes_.at(channel);
        changed_.wait_until(lock, deadline,
                            [&] { return !inbox.packets.empty() || !is_open(channel); });
        if (inbox.packets.empty()) {
            return {is_open(channel) ? Outcome::timeout : Outcome::closed, {}};
        }
        const auto packet = std::move(inbox.packets.front());
        inbox.packets.pop_front();
        inbox.bytes -= packet.size();
        lock.unlock();
        return {Outcome::message, decode_message(packet)};
    }

    // If the plugin wrote to a program that has exited, the port would lose the exit status.
    void close_all() {
        std::unique_lock lock(mutex_);
        for (const auto channel : open_in_plugin_) {
            write_packet(channel, {});
        }
        changed_.wait_for(lock, port_close_timeout,
                          [&] { return ended_ || open_in_plugin_.empty(); });
    }

    void relay_output() {
        std::string bytes;
        while (read_at_least(output_.command, bytes, 1) && write_packet(output_channel, bytes)) {
            bytes.clear();
        }
        ::shutdown(output_.command.number(), SHUT_RDWR);
    }

    void relay_input() {
        for (std::string buffer; read_at_least(input_.port, buffer, 1);) {
            if (buffer.front() != packet_marker) {
                const auto plain = std::string_view(buffer).substr(0, buffer.find(packet_marker));
                write_fully(input_.command, plain);
                buffer.erase(0, plain.size());
            } else if (!read_packet(buffer)) {
                break;
            }
        }
        // The broker may have been killed, and then nothing else would end the command.
        ::kill(::getpid(), SIGTERM);
        ::shutdown(input_.command.number(), SHUT_RDWR);
        const std::lock_guard lock(mutex_);
        ended_ = true;
        changed_.notify_all();
    }

private:
    struct Inbox {
        std::deque<std::string> packets;
        std::size_t bytes = 0;
    };

    bool is_open(std::uint64_t channel) const {
        return !ended_ && open_in_plugin_.contains(channel);
    }

    bool write_packet(std::uint64_t channel, std::string_view body) {
        std::string packet(1, packet_marker);
        hot_backup::append_big_endian(packet, channel, 4);
        hot_backup::append_big_endian(packet, body.size(), 4);
        packet += body;
        const std::lock_guard lock(write_mutex_);
        return write_fully(output_.port, packet);
    }

    // Never waits for a channel's reader, which would block the other channels.
    bool read_packet(std::string& buffer) {
        if (!read_at_least(input_.port, buffer, packet_header_size)) {
            return false;
        }
        const std::uint64_t channel = hot_backup::load_big_endian<4>(buffer.data() + 1);
        const std::size_t size = hot_backup::load_big_endian<4>(buffer.data() + 5);
        if (size > max_message || !read_at_least(input_.port, buffer, packet_header_size + size)) {
            return false;
        }
        auto body = buffer.substr(packet_header_size, size);
        buffer.erase(0, packet_header_size + size);

        const std::lock_guard lock(mutex_);
        changed_.notify_all();
        if (body.empty()) {
            open_in_plugin_.erase(channel);
        } else if (const auto inbox = inboxes_.find(channel); inbox != inboxes_.end()) {
            inbox->second.packets.push_back(std::move(body));
            inbox->second.bytes += size;
            return inbox->second.bytes <= channel_backlog_limit;
        }
        return true;
    }

    const std::string owner_;
    const DivertedStream input_{STDIN_FILENO};
    const DivertedStream output_{STDOUT_FILENO};
    std::mutex write_mutex_;
    std::mutex mutex_;  // guards the members below
    std::condition_variable changed_;
    std::map<std::uint64_t, Inbox> inboxes_;
    std::set<std::uint64_t> open_in_plugin_;
    std::uint64_t last_channel_ = output_channel;
    bool ended_ = false;
};

// Never destroyed: the thread that reads the port runs until the process exits.
PortMultiplexer* port_multiplexer = nullptr;

class PortChannel final : public Channel {
public:
    PortChannel() : number_(port_multiplexer->open()) {}
    ~PortChannel() override { port_multiplexer->close(number_); }

    // Needs no deadline: a running VM always reads its ports.
    void send(const Term& message, Clock::time_point) override {
        std::string bytes;
        encode_message(message, bytes);
        if (!port_multiplexer->send(number_, bytes)) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                    "the broker closed the connection", broker_hint);
        }
    }

    Received receive(Clock::time_point deadline) override {
        return port_multiplexer->receive(number_, deadline);
    }

private:
    std::uint64_t number_;
};

// Signals must interrupt the command's system calls, so a relay does not accept them.
std::thread start_port_relay(void (PortMultiplexer::*relay)()) {
    return std::thread([relay] {
        sigset_t signals;
        ::sigfillset(&signals);
        ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
        (port_multiplexer->*relay)();
    });
}

bool was_offered_port = false;

}  // namespace

SharedPort::SharedPort() {
    const auto owner = hot_backup::environment_value(port_offer_variable);
    ::unsetenv(port_offer_variable);
    was_offered_port = owner.has_value();
    // A port program leads its session. A child of a wrapper script does not, and the script may
    // use the port too.
    if (owner && ::getsid(0) == ::getpid()) {
        port_multiplexer = new PortMultiplexer(*owner);
        start_port_relay(&PortMultiplexer::relay_input).detach();
        output_relay_ = start_port_relay(&PortMultiplexer::relay_output);
    }
}

SharedPort::~SharedPort() {
    if (output_relay_.joinable()) {
        std::cout.flush();
        ::shutdown(STDOUT_FILENO, SHUT_WR);
        output_relay_.join();
        port_multiplexer->close_all();
    }
}

bool is_run_by_plugin() {
    return was_offered_port;
}

bool is_port_owner(const std::string& node) {
    return port_multiplexer != nullptr && port_multiplexer->owner() == node;
}

std::unique_ptr<Channel> open_port_channel() {
    return port_multiplexer == nullptr ? nullptr : std::make_unique<PortChannel>();
}

}  // namespace erlang
