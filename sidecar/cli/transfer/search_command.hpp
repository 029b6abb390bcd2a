// The options of `search`.
#pragma once

#include "sidecar/cli/invocation.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"

namespace hot_backup {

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

// `search --hits`.
ExitCode recent_search_command(const SearchArguments& arguments, Output& output);

}  // namespace hot_backup
