// The options of `prune`.
#pragma once

#include "sidecar/base/time_zone.hpp"
#include "sidecar/cli/invocation.hpp"
#include "sidecar/repository/maintenance/retention_rules.hpp"

namespace hot_backup {

struct PruneArguments {
    RepositoryArguments repository;
    std::chrono::seconds retry_lock{0};
    std::optional<NodeState> node_state;  // from the plugin
    RetentionRules rules;
    std::string source;              // a node or cluster; empty: the local broker
    std::string identity;            // empty: each separately
    std::string timeline;            // empty: each separately
    bool utc = false;                // days begin in UTC instead of local time
    std::string named_zone;          // such as Europe/Berlin; replaces local time
    TimeZone zone;                   // that one, or else the local one
    bool no_keep_manual = false;     // from the plugin, if the rules are not those of a schedule
    bool is_between_copies = false;  // from the controller: continuous copies wait for the lock
    std::vector<std::string> confirmed;  // from the plugin; if any, no other backup is deleted
    bool dry_run = false;
    bool yes = false;
    bool configured = false;  // take the rules, the scope and the time zone from `node`
    NodeArguments node;
};

// Reads the options that the plugin passes to `prune`. Error failed: they are invalid.
PruneArguments parse_prune_options(const std::vector<std::string>& options);

}  // namespace hot_backup
