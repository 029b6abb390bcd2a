// The broker's repositories besides the one that a command has opened.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/repository.hpp"

#include <set>

namespace hot_backup {

// Has the nodes verify all backups outside `own`. Returns the worst failure: corruption, or a
// repository that was not verified.
std::optional<Error> verify_other_repositories(const Repository& own, const PeerArguments& peers,
                                               Output& output);

// Names those that have any of the backups, and the command that deletes them there. Prints nothing
// unless a running local node uses `own`.
void report_other_holders(const Repository& own, const NodeArguments& node,
                          const std::set<std::string>& backups, Output& output);

}  // namespace hot_backup
