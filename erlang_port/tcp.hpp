// A TCP connection that is waited for only so long, and only while somebody wants it.
#pragma once

#include "erlang_port/channel.hpp"
#include "erlang_port/hosts.hpp"
#include "sidecar/base/descriptor.hpp"

#include <cstdint>
#include <functional>

namespace erlang {

// Where something listens.
struct Endpoint {
    Addresses addresses;
    std::uint16_t port = 0;
};

// How long a step may take, and what looks in between whether it is still wanted: it throws to end
// the wait.
struct Patience {
    Clock::time_point deadline;
    const std::function<void()>& interrupt;
};

// Its calls return 0 or an errno: ETIMEDOUT when the patience is over.
class TcpSocket {
public:
    // It does not block.
    int fd() const noexcept { return socket_.number(); }
    // Tries the addresses in turn. If all fail, returns the error of the first.
    int connect(const Endpoint& endpoint, const Patience& patience);
    // Until one of these events of poll() comes.
    int wait(short events, const Patience& patience) const;

private:
    int connect_to(const std::string& address, std::uint16_t port, const Patience& patience);

    hot_backup::Descriptor socket_;
};

// Whether the address belongs to this machine.
bool is_local_address(const std::string& address);

}  // namespace erlang
