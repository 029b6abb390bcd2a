// Backlogs: applies the NonEmptyPolicy to target queues that already have messages.
#pragma once

#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

// Ignores queues that an earlier attempt began. Error failed: the policy refuses.
void check_backlogs(const TransferPlan& plan, const Journal& journal, NonEmptyPolicy policy,
                    RestoreListener& listener);

// "queue q in vhost / has 3 messages already". The queue exists in the target.
std::string describe_backlog(const PlannedQueue& queue);

}  // namespace hot_backup
