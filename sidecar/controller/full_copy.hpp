// Full copy: a run of `copy`, which reads the state of the destination, with the verification and
// the retention that follow it. As in the repository, nothing is deleted unless the new copies are
// intact.
#pragma once

#include "sidecar/controller/node.hpp"

namespace hot_backup::controller {

// Waits for a good moment to lock the destination.
using TurnToDelete = std::function<Task<>()>;

// False, with the scope `one`: another broker's backup has the ID in the destination, so the next
// backup takes its place.
Task<Outcome<bool>> run_full_copy(const Node& node, const Settings& settings,
                                  const CopyOrder& order, const TurnToDelete& await_turn);

}  // namespace hot_backup::controller
