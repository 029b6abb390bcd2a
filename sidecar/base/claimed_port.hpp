// Port reservation: holds a free loopback TCP port for a program that will listen on it later.
#pragma once

#include "sidecar/base/descriptor.hpp"

#include <cstdint>

namespace hot_backup {

// A broker listens seconds after its ports are chosen. Meanwhile the kernel does not assign the
// port, which is below the ephemeral range, and no other ClaimedPort on the machine takes it.
//
// The claim is the name of an abstract socket: all users share these names, and a name is freed
// with its process.
class ClaimedPort {
public:
    // Error failed: there is no free port.
    ClaimedPort();

    std::uint16_t number() const noexcept { return number_; }

private:
    Descriptor claim_;
    std::uint16_t number_ = 0;
};

}  // namespace hot_backup
