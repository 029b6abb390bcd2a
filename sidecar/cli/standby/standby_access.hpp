// What the actions of `standby` share: their options, and access to the standby and its source.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/standby/follower.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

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
    bool keep_deadlines = true;
    bool new_source = false;
};

PluginTarget connect_to_standby(const StandbyArguments& arguments);

// The given repository, or else the one that the standby follows. It sets the key for that.
RepositoryArguments source_location(RepositoryArguments repository, Broker& standby,
                                    Output& output);
std::vector<Repository> open_source_repositories(const RepositoryArguments& location);

AlarmListener alarm_printer(const StandbyArguments& arguments, Output& output);
void throw_if_problems(const StandbyState& state, const std::string& what, const std::string& hint);

}  // namespace hot_backup
