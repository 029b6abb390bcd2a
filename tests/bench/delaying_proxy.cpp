#include "tests/bench/delaying_proxy.hpp"

#include "sidecar/base/error.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <bit>
#include <vector>

namespace bench {
namespace {

using hot_backup::Descriptor;

constexpr int stop_check_milliseconds = 100;

sockaddr loopback_address(std::uint16_t port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return std::bit_cast<sockaddr>(address);
}

// An accepted socket inherits the option.
Descriptor socket_without_buffering() {
    Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    ::setsockopt(socket.number(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return socket;
}

// False: the connection has ended.
bool forward_bytes(const Descriptor& from, const Descriptor& to, std::vector<char>& buffer) {
    const auto size = ::read(from.number(), buffer.data(), buffer.size());
    return size > 0 &&
           ::send(to.number(), buffer.data(), static_cast<std::size_t>(size), MSG_NOSIGNAL) == size;
}

void serve_client(const std::stop_token& stop, const Descriptor& client, std::uint16_t server_port,
                  std::chrono::milliseconds delay) {
    const auto server = socket_without_buffering();
    const auto address = loopback_address(server_port);
    bool is_open = ::connect(server.number(), &address, sizeof address) == 0;
    bool awaits_request = true;
    std::vector<char> buffer(std::size_t{1} << 20);
    while (is_open && !stop.stop_requested()) {
        std::array sockets{pollfd{client.number(), POLLIN, 0}, pollfd{server.number(), POLLIN, 0}};
        ::poll(sockets.data(), sockets.size(), stop_check_milliseconds);
        if (sockets[0].revents != 0) {
            if (std::exchange(awaits_request, false)) {
                std::this_thread::sleep_for(delay);
            }
            is_open = forward_bytes(client, server, buffer);
        } else if (sockets[1].revents != 0) {
            awaits_request = true;
            is_open = forward_bytes(server, client, buffer);
        }
    }
    ::shutdown(client.number(), SHUT_RDWR);
}

}  // namespace

DelayingProxy::DelayingProxy(std::uint16_t server_port, std::chrono::milliseconds delay)
    : listener_(socket_without_buffering()) {
    const auto address = loopback_address(port());
    if (::bind(listener_.number(), &address, sizeof address) != 0 ||
        ::listen(listener_.number(), SOMAXCONN) != 0) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                "cannot listen on port " + std::to_string(port()));
    }
    acceptor_ = std::jthread([this, server_port, delay](const std::stop_token& stop) {
        std::vector<std::jthread> connections;
        while (!stop.stop_requested()) {
            pollfd listener{listener_.number(), POLLIN, 0};
            if (::poll(&listener, 1, stop_check_milliseconds) > 0) {
                Descriptor client(::accept4(listener_.number(), nullptr, nullptr, SOCK_CLOEXEC));
                connections.emplace_back(serve_client, std::move(client), server_port, delay);
            }
        }
    });
}

}  // namespace bench
