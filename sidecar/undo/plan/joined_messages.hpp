// Joined messages: what several events have removed from one queue, as one sequence.
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// There is at least one part. It has all their gaps, and opens one part at a time.
RemovedMessages join_messages(const std::vector<RemovedMessages>& parts);

// Those of `later` that `earlier` lacks. Equal messages are counted. It reads both.
RemovedMessages without_repeats(RemovedMessages later, const RemovedMessages& earlier);

}  // namespace hot_backup
