// Hook: a program of the operator's, which runs before or after a scheduled backup.
//
// It is over when it has exited and its output is closed. After its timeout, or if the controller
// ends, it gets SIGTERM with every process that it has started, and then SIGKILL. Only a process
// that creates a session of its own escapes.
#pragma once

#include "sidecar/controller/node.hpp"

namespace hot_backup::controller {

struct HookResult {
    Outcome<> outcome;
    // For the broker's log, with the end of the hook's output. Empty if it could not be started.
    LogLevel level = LogLevel::debug;
    std::string report = {};
};

// It inherits the environment, and `variables` as NAME=value.
Task<HookResult> execute_hook(EventLoop& loop, std::string path, std::vector<std::string> variables,
                              Duration timeout);

}  // namespace hot_backup::controller
