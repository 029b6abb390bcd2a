// The options and entry points of the commands that handle individual messages.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"

namespace hot_backup {

// The node whose message log a reader brings up to date.
struct LogNodeArguments : NodeArguments {
    bool given = false;  // by --node
};

struct MessagesArguments {
    LogNodeArguments node;
    RepositoryArguments repository;
    BackupArguments backup;
    DirectoryArguments directory;
    SandboxArguments sandbox;
    std::string queue;  // NAME or VHOST/NAME
    std::optional<std::string> vhost;
    std::uint64_t from = 1;
    std::optional<std::string> body_directory;
    std::optional<std::uint64_t> count;  // none: to the end
    MessageChoice filter;
    PeriodArguments period;
    bool boot = false;
    bool allow_minority = false;
    bool serve = false;
    std::optional<std::string> page;  // a single request in the format of --serve

    bool has_period() const noexcept { return period.since || period.until || period.consumed; }
};
ExitCode messages_command(const MessagesArguments& arguments, Output& output);

struct SearchArguments {
    LogNodeArguments node;
    RepositoryArguments repository;
    PeriodArguments period;
    std::string source;
    MessageChoice filter;
    std::vector<std::string> queues;
    std::vector<std::string> vhosts;
    bool allow_minority = false;
    // From the plugin. With `hits`, the search is limited, and begins with the newest backups.
    std::optional<NodeState> node_state;
    std::size_t hits = 0;
    std::size_t seconds = 0;
};
ExitCode search_command(const SearchArguments& arguments, Output& output);
ExitCode recent_search_command(const SearchArguments& arguments, Output& output);

struct ImportArguments {
    TargetArguments target;
    std::string queue;  // NAME or VHOST/NAME
    std::optional<std::string> vhost;
    std::uint64_t from = 1;
    std::optional<std::string> body_directory;
    std::string file;  // empty: standard input
    std::optional<std::string> scratch;
};
ExitCode import_command(const ImportArguments& arguments, Output& output);

struct JournalsArguments {
    std::optional<std::string> scratch;
    std::optional<std::string> discard;
};
ExitCode journals_command(const JournalsArguments& arguments, Output& output);

// For the plugin: identifies the messages in a live queue on this machine.
ExitCode fingerprint_command(Output& output);

}  // namespace hot_backup
