// Overdue messages: those that expire while a restored node starts. RabbitMQ dead-letters them
// before their targets are available, and so drops them. The node delivers them itself
// (pending_delivery.hpp); `restore --overdue` is for one that could not.
#pragma once

#include "sidecar/transfer/restore/rescheduling.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

struct OverdueRisks {
    // Those that dead-letter at most once, where a target may start later than they do.
    std::map<QueueName, QueueSettings> queues;
    std::vector<DelayChain> chains;
};

OverdueRisks find_overdue_risks(const DefinitionSet& definitions, bool is_cluster);

// Delivers each expired message of the selected queues to those dead letter targets that lack it,
// unless its queue still has it. It runs one restore job for each queue. Then it reschedules
// the delay levels.
[[nodiscard]] RestoreResult restore_overdue(const RestoreRequest& request,
                                            RestoreEnvironment environment,
                                            RestoreListener& listener);

}  // namespace hot_backup
