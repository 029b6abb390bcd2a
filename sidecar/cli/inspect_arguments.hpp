// The options and entry points of the commands in inspect/.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/pagination.hpp"

namespace hot_backup {

struct ListArguments {
    RepositoryArguments repository;
    std::optional<NodeState> node_state;  // from the plugin
    std::string source;                   // a node or cluster
    std::vector<std::string> tags;
    std::optional<std::size_t> latest;  // how many of the newest
    bool parts = false;
    std::optional<std::string> unless;  // a stamp from an earlier run
    bool only_changes = false;          // since that stamp
};
ExitCode list_command(const ListArguments& arguments, Output& output);

// Selects the entries to show, and how the messages of queues are counted.
struct ViewArguments {
    std::optional<std::string> vhost = {};  // none: all
    PageArguments page = {};
    bool exact = false;  // count without a read budget
};

struct ShowArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    ViewArguments view;
    std::string part;  // a node of a cluster backup
    bool all = false;
    bool files = false;
    std::vector<std::string> without;  // "queues", "files"
    std::string list;                  // the list to print instead of the description
};
ExitCode show_command(const ShowArguments& arguments, Output& output);

struct DiffArguments {
    RepositoryArguments repository;
    BackupArguments backup;  // two IDs; --at selects the first
    bool all = false;
    bool exact = false;
};
ExitCode diff_command(const DiffArguments& arguments, Output& output);

struct HistoryArguments {
    RepositoryArguments repository;
    std::optional<NodeState> node_state;  // from the plugin
    std::string queue;                    // NAME or VHOST/NAME; with `vhost`, NAME
    std::optional<std::string> vhost;
    bool deleted = false;
    bool backlogs = false;    // for the plugin, with `deleted`
    std::size_t samples = 0;  // for the plugin: see BackupSeries
    bool all = false;
    std::optional<Timestamp> since;
    std::optional<Timestamp> until;
    std::string source;
    std::string identity;  // empty: any
    bool exact = false;    // count without a read budget
};
ExitCode history_command(const HistoryArguments& arguments, Output& output);

struct DefinitionsArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    std::string output_file;  // empty: standard output
    bool for_rabbitmq_4 = false;
};
ExitCode definitions_command(const DefinitionsArguments& arguments, Output& output);

}  // namespace hot_backup
