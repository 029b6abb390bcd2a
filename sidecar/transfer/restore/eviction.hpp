// Eviction: predicts which messages a restore would push out of the target's queues, by filling
// them beyond a length limit or by declaring an operator policy.
#pragma once

#include "sidecar/transfer/restore/transfer.hpp"

namespace hot_backup {

// Withholds each operator policy and each reversal of a policy whose declaration would drop live
// messages, even if only until the next policy is declared.
void withhold_evicting_policies(DefinitionDifference& difference, const DefinitionSet& live,
                                TransferTarget& target);

// Sets the `settings` of the plan's queues as they will be after its declarations, and its
// `policy_evictions`. The plan already has its `difference` and the queues' occupancy.
void plan_limits(TransferPlan& plan, const DefinitionSet& backup, const DefinitionSet& live,
                 TransferTarget& target);

// The messages that a run has yet to deliver to a queue.
struct PendingMessages {
    std::optional<std::uint64_t> most = {};   // an upper bound that costs no reading
    std::function<QueueLoad()> measure = {};  // empty: they cannot be read ahead
};

// Sets the plan's `lifetimes`, and returns all evictions. It measures only queues that may
// overflow.
std::vector<Eviction> assess_plan(
    TransferPlan& plan, const std::function<PendingMessages(const PlannedQueue&)>& pending,
    bool keeps_deadlines);
std::optional<Eviction> predict_eviction(const PlannedQueue& queue, const QueueLoad& load);

// Why the queue of this eviction gets no messages.
Error queue_too_small(const Eviction& eviction);

// Error failed, unless there are none. For those that policies cause.
void refuse_evictions(const std::vector<Eviction>& evictions);

}  // namespace hot_backup
