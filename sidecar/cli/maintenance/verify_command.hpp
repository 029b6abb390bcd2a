// The options of `verify`.
#pragma once

#include "sidecar/cli/invocation.hpp"

namespace hot_backup {

struct VerifyArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupArguments backup;
    SandboxArguments sandbox;
    bool all = false;
    bool boot = false;
    bool only_new = false;
    std::optional<std::chrono::milliseconds> reread_period;
};

// `verify --boot`.
ExitCode drill_command(const VerifyArguments& arguments, Output& output);

}  // namespace hot_backup
