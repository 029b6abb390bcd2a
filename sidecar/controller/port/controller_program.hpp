// The controller as a port program: docs/internals/protocol.md, "The controller".
#pragma once

#include "erlang_port/channel.hpp"

namespace hot_backup::controller {

// Returns when the plugin closes the channel, or a signal arrives.
void run_controller(erlang::Channel& channel);

}  // namespace hot_backup::controller
