// TCP client connections with deadlines and cancellation.
#pragma once

#include "erlang_port/channel.hpp"
#include "erlang_port/hosts.hpp"
#include "sidecar/base/descriptor.hpp"

#include <cstdint>
#include <functional>

namespace erlang {

// The addresses and port of a server.
struct Endpoint {
    Addresses addresses;
    std::uint16_t port = 0;
};

// The deadline of an operation, and a callback that is polled meanwhile and throws to cancel it.
struct Patience {
    Clock::time_point deadline;
    const std::function<void()>& interrupt;
};

// A client socket. Its operations return 0 or an errno: ETIMEDOUT once the deadline has passed.
class TcpSocket {
public:
    // The non-blocking descriptor.
    int fd() const noexcept { return socket_.number(); }
    // Tries the addresses in turn. If all fail, returns the error of the first.
    int connect(const Endpoint& endpoint, const Patience& patience);
    // Waits for one of these poll() events.
    int wait(short events, const Patience& patience) const;

private:
    int connect_to(const std::string& address, std::uint16_t port, const Patience& patience);

    hot_backup::Descriptor socket_;
};

// Whether the address belongs to this machine.
bool is_local_address(const std::string& address);

}  // namespace erlang
