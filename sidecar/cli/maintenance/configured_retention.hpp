// Configured retention: asks a running node how its schedule would run `prune`.
//
// There is no fallback to configuration files: runtime settings override them, and only the node
// knows which backups are its own.
#pragma once

#include "sidecar/cli/maintenance/prune_command.hpp"

namespace hot_backup {

struct ConfiguredRetention {
    PruneArguments arguments;
    std::optional<std::string> tz;  // the node's environment variable

    // Makes the node's local time that of this process. No other thread may run.
    void adopt_local_time() const;
};

// Error unreachable: the node does not answer; usage: it is on another machine, or uses another
// repository; failed: its schedule would not prune now.
ConfiguredRetention ask_for_retention(const PruneArguments& given);

}  // namespace hot_backup
