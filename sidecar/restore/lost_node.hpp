// `restore --if-lost`: decides before each start of a node whether it needs a restore.
//
// Nobody watches this, so an empty node starts or is restored only on positive evidence. A cluster
// of several nodes is never restored: a member that is down may still have newer data.
#pragma once

#include "sidecar/broker/node_access.hpp"
#include "sidecar/repository/lineage/select_backup.hpp"

#include <variant>

namespace hot_backup {

// Whether the directory has any contents. A restore fills it in one rename, so an interrupted one
// does not count. Error failed: it cannot be examined.
bool has_node_data(const Path& directory);

struct LostNodeRequest {
    std::string repository;  // its location, at which there may be none yet
    std::string directory;   // the node's data directory
    std::string node;        // empty: the name of the directory
    NodeCredentials credentials;
    std::string repository_options;  // for the commands in hints, with a space before each option
    // These are called only if the decision depends on them. The first throws if it selects none.
    std::function<BackupSelection(const Repository&, const std::string& node)> select_backup;
    // Returns the location of the off-site copy, ready to be opened. Empty: none is configured.
    std::function<std::string()> locate_copy;
};

struct StartWithoutRestore {
    std::string outcome;  // docs/reference/json.md
    std::string reason;
};

struct RestoreLostNode {
    std::string node;
    std::string backup;
};

using LostNodeDecision = std::variant<StartWithoutRestore, RestoreLostNode>;

// Changes nothing. Throws if the node must not start.
LostNodeDecision decide_on_lost_node(const LostNodeRequest& request);

}  // namespace hot_backup
