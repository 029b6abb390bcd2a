// Queues that have messages already: what is restored comes behind them, and where they are the
// same messages, everybody gets them twice.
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
