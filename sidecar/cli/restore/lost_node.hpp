// `restore --if-lost`: decides before each start of a node whether it needs a restore.
//
// Nobody watches this, so an empty node starts or is restored only on positive evidence. A cluster
// of several nodes is never restored: a member that is down may still have newer data.
#pragma once

#include "sidecar/cli/restore/restore_command.hpp"

#include <variant>

namespace hot_backup {

// Whether the directory has any contents. A restore fills it in one rename, so an interrupted one
// does not count. Error failed: it cannot be examined.
bool has_node_data(const Path& directory);

struct StartWithoutRestore {
    std::string outcome;  // docs/json.md
    std::string reason;
};

struct RestoreLostNode {
    std::string node;
    std::string backup;
};

using LostNodeDecision = std::variant<StartWithoutRestore, RestoreLostNode>;

// Changes nothing. Throws if the node must not start.
LostNodeDecision decide_on_lost_node(const RestoreArguments& arguments, Output& output);

}  // namespace hot_backup
