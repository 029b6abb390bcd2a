// The options of `create`.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/format/codec.hpp"

namespace hot_backup {

struct CreateArguments {
    RepositoryArguments repository;
    NodeArguments node;
    std::chrono::seconds retry_lock{0};
    std::vector<std::string> tags;
    bool new_repository = false;
    bool unencrypted = false;
    bool full = false;

    // These override the node's settings.
    std::optional<std::chrono::milliseconds> max_pause;
    std::optional<std::uint64_t> rate_limit;  // bytes per second; 0: unlimited
    std::optional<Compression> compression;
    bool secrets = false;
    std::optional<bool> transient;

    bool cluster = false;  // fail if the node is not a cluster member
    bool this_node = false;
    std::vector<std::string> allow_missing;  // only these nodes; empty: any
    bool no_allow_missing = false;

    // For --from-directory.
    DirectoryArguments directory;
    SandboxArguments sandbox;
    std::optional<std::string> rabbitmq_version;
    bool salvage = false;
    bool no_boot = false;
};

}  // namespace hot_backup
