// The options and entry points of `restore`.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/restore/restore_request.hpp"

namespace hot_backup {

struct RestoreArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    SandboxArguments sandbox;
    bool dry_run = false;
    std::optional<bool> hold_links = {};  // none: the user has not chosen

    // For --into.
    TargetArguments target;  // a node restore uses its credentials to contact cluster members
    PeriodArguments period;
    RestoreRequest request;
    bool overdue = false;
    // The given options that also apply to a restore of one queue from another backup with
    // --missing, quoted for a shell. None: there is no such command that is safe to print.
    std::optional<std::string> reusable_options = {};

    // For --target-dir.
    std::string target_dir;
    std::string part;     // a node of a cluster backup; empty: all in this repository
    std::string as_node;  // empty: keep the name
    std::optional<std::string> owner;
    bool force = false;
    bool salvage = false;
    bool single_directory = false;
    bool crash_recovery = false;
    bool beside_cluster = false;
    std::vector<std::string> assumed_down = {};
    bool require_down = true;
    bool if_lost = false;
};
ExitCode restore_command(const RestoreArguments& arguments, Output& output);
ExitCode restore_into_command(const RestoreArguments& arguments, Output& output);

}  // namespace hot_backup
