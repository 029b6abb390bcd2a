// The options of `history`.
#pragma once

#include "sidecar/cli/invocation.hpp"

namespace hot_backup {

struct HistoryArguments {
    RepositoryArguments repository;
    std::optional<NodeState> node_state;  // from the plugin
    std::string queue;                    // NAME or VHOST/NAME; with `vhost`, NAME
    std::optional<std::string> vhost;
    bool deleted = false;
    bool backlogs = false;    // for the plugin
    std::size_t samples = 0;  // for the plugin: see BackupSeries
    bool all = false;
    std::optional<Timestamp> since;
    std::optional<Timestamp> until;
    std::string source;
    std::string identity;  // empty: any
    bool exact = false;    // count without a read budget
};

}  // namespace hot_backup
