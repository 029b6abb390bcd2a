// Delaying proxy: makes a server on the loopback interface answer like a distant one.
//
// It delays the first bytes of each request, which are those that follow a response. So it needs no
// knowledge of TLS or HTTP, and does not limit the bandwidth.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "tests/harness/port.hpp"

#include <chrono>
#include <cstdint>
#include <thread>

namespace bench {

class DelayingProxy {
public:
    DelayingProxy(std::uint16_t server_port, std::chrono::milliseconds delay);

    std::uint16_t port() const { return port_.number(); }

private:
    harness::Port port_;
    hot_backup::Descriptor listener_;
    std::jthread acceptor_;  // last, so that it ends first
};

}  // namespace bench
