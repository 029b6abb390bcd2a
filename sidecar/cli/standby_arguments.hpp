// The options and the entry point of `standby`.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/source/exclusion.hpp"

namespace hot_backup {

struct StandbyArguments {
    RepositoryArguments repository;
    NodeArguments node;
    std::string action = "follow";  // or "status", "promote", "resume"
    std::string source;
    std::optional<std::chrono::milliseconds> delay;
    std::optional<std::chrono::milliseconds> check_interval;
    std::optional<Timestamp> at;
    Exclusion exclusion;
    std::string local_copy;
    std::vector<std::string> own_repositories;
    bool dry_run = false;
    bool quorum = false;  // --queue-type quorum
    bool once = false;
    bool as_is = false;
    bool new_source = false;
};
ExitCode standby_command(const StandbyArguments& arguments, Output& output);

}  // namespace hot_backup
