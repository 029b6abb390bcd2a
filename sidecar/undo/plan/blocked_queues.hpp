// Blocked queues: those of an undo that the live broker cannot take, or would empty again.
#pragma once

#include "sidecar/undo/plan/undo_plan.hpp"

namespace hot_backup {

// Takes them out of the plan's request, and names them in its `not_undone`. It also keeps the job
// from declaring a policy that has caused one of the events.
void leave_out_blocked_queues(const UndoInput& input, UndoPlan& plan, RestoreListener& listener);

}  // namespace hot_backup
