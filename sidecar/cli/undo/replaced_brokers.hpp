// Replaced brokers: after a recovery, the last day's events are in the backups of a predecessor.
#pragma once

#include "sidecar/cli/output/advice.hpp"
#include "sidecar/cli/undo/undo_arguments.hpp"

namespace hot_backup {

// The same command for each predecessor that has backups in its period, the last one first. It
// looks in the repository, and then in the node's off-site copy. `newest` is a backup of the broker
// that `undo` has searched.
std::vector<Advice> advice_on_replaced_brokers(const UndoArguments& arguments,
                                               const Repository& repository,
                                               const std::string& newest);

}  // namespace hot_backup
