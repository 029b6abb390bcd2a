#include "erlang_port/tcp.hpp"

#include "sidecar/base/error.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace erlang {
namespace {

constexpr std::chrono::milliseconds look_again(100);

}  // namespace

TcpSocket::TcpSocket() : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
    if (fd_ < 0) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                std::string("cannot create a socket: ") + std::strerror(errno),
                                "Check the open file limit (`ulimit -n`) and free memory.");
    }
}

TcpSocket::~TcpSocket() {
    ::close(fd_);
}

int TcpSocket::connect(const Endpoint& endpoint, const Patience& patience) const {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(endpoint.port);
    to.sin_addr = endpoint.address;
    // NOLINTNEXTLINE: this cast is how the socket interface is meant to be used.
    if (::connect(fd_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0) {
        return 0;
    }
    return errno == EINPROGRESS ? wait(POLLOUT, patience) : errno;
}

int TcpSocket::wait(short events, const Patience& patience) const {
    pollfd polled{fd_, events, 0};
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
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &length);
    return error;
}

}  // namespace erlang
