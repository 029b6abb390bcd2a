// Port program: the mode in which the plugin starts the program. Creates backups on request until
// its standard input is closed.
#pragma once

#include "erlang_port/channel.hpp"
#include "sidecar/storage/file_system.hpp"

#include <memory>

namespace hot_backup {

// Serves the plugin over the channel: standard input and output. Returns when the plugin has closed
// them: the broker stopped, or ended us. Throws Error when the session cannot go on. A backup that
// fails is reported to the plugin, and the next request is served.
void run_port_program(std::unique_ptr<erlang::Channel> channel);

}  // namespace hot_backup
