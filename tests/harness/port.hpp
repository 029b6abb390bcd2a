// Free TCP ports on the loopback interface that no other test or sandbox takes at the same time.
#pragma once

#include "sidecar/base/claimed_port.hpp"

#include <cstdint>

namespace harness {

using Port = hot_backup::ClaimedPort;

// Whether something accepts TCP connections on 127.0.0.1.
bool accepts_connections(std::uint16_t port);

}  // namespace harness
