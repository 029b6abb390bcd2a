#include "erlang_port/tcp.hpp"

#include "sidecar/base/error.hpp"

#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

namespace erlang {
namespace {

constexpr std::chrono::milliseconds look_again(100);

// A socket for a numeric address. It is not open if the address is invalid or the kernel lacks its
// family.
struct AddressedSocket {
    AddressedSocket(const std::string& numeric, std::uint16_t port, int type) {
        addrinfo hints{};
        hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
        addrinfo* found = nullptr;
        if (::getaddrinfo(numeric.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) {
            return;
        }
        address.reset(found);
        const int number = ::socket(found->ai_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (number < 0 && errno != EAFNOSUPPORT) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                    std::string("cannot create a socket: ") + std::strerror(errno),
                                    "Check the open file limit (`ulimit -n`) and free memory.");
        }
        socket = hot_backup::Descriptor(number);
    }

    // Calls connect() or bind(), and returns 0 or an errno.
    int apply(int (*call)(int, const sockaddr*, socklen_t)) const {
        if (!socket) {
            return EAFNOSUPPORT;
        }
        return call(socket.number(), address->ai_addr, address->ai_addrlen) == 0 ? 0 : errno;
    }

    std::unique_ptr<addrinfo, void (*)(addrinfo*)> address{nullptr, ::freeaddrinfo};
    hot_backup::Descriptor socket;
};

}  // namespace

bool is_local_address(const std::string& address) {
    return AddressedSocket(address, 0, SOCK_DGRAM).apply(::bind) == 0;
}

int TcpSocket::connect(const Endpoint& endpoint, const Patience& patience) {
    std::optional<int> first_error;
    auto remaining = std::ssize(endpoint.addresses);
    for (const auto& address : endpoint.addresses) {
        // An address that drops packets must leave time for the next one.
        const auto now = Clock::now();
        const auto share = (patience.deadline - now) / remaining--;
        const int error = connect_to(address, endpoint.port, {now + share, patience.interrupt});
        if (error == 0) {
            const int enabled = 1;
            ::setsockopt(fd(), IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
            ::setsockopt(fd(), SOL_SOCKET, SO_KEEPALIVE, &enabled, sizeof enabled);
            return 0;
        }
        first_error = first_error.value_or(error);
    }
    return first_error.value_or(EDESTADDRREQ);
}

int TcpSocket::connect_to(const std::string& address, std::uint16_t port,
                          const Patience& patience) {
    AddressedSocket attempt(address, port, SOCK_STREAM);
    const int error = attempt.apply(::connect);
    socket_ = std::move(attempt.socket);
    return error == EINPROGRESS ? wait(POLLOUT, patience) : error;
}

int TcpSocket::wait(short events, const Patience& patience) const {
    pollfd polled{fd(), events, 0};
    for (int count = 0; count == 0;) {
        if (patience.interrupt) {
            patience.interrupt();
        }
        const auto now = Clock::now();
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(patience.deadline - now);
        const auto slice = std::clamp(left, std::chrono::milliseconds(0), look_again);
        count = ::poll(&polled, 1, static_cast<int>(slice.count()));
        if (count < 0 && errno == EINTR) {
            count = 0;
        } else if (count < 0) {
            return errno;
        }
        if (count == 0 && now >= patience.deadline) {
            return ETIMEDOUT;
        }
    }
    int error = 0;
    socklen_t length = sizeof error;
    ::getsockopt(fd(), SOL_SOCKET, SO_ERROR, &error, &length);
    return error;
}

}  // namespace erlang
