// Non-empty queues: target queues that already have messages. Restored messages are appended to
// them, so consumers receive duplicates if they are the same messages.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/transfer.hpp"

#include <functional>
#include <vector>

namespace hot_backup {

// Those of the plan, but for messages that are of an earlier run of the same restore.
std::vector<PlannedQueue> find_occupied(const TransferPlan& plan, const Journal& journal);

// Names them. On a terminal it asks whether to go on all the same; Error failed: the answer is no.
// `poll` is called twice a second while it waits.
void ask_about_occupied(const std::vector<PlannedQueue>& queues, Output& output,
                        const std::function<void()>& poll);

// Error failed, if there are any: --if-empty.
void refuse_occupied(const std::vector<PlannedQueue>& queues);

}  // namespace hot_backup
