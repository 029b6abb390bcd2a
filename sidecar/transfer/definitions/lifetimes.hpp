// Queues that will not last, and those whose messages will not: what is restored may be gone again
// before anybody looks.
#pragma once

#include "sidecar/definitions/policy_matching.hpp"
#include "sidecar/transfer/definitions/queue_notice.hpp"

#include <chrono>
#include <optional>
#include <vector>

namespace hot_backup {

// A queue that is in the target, or will be: its policies are matched.
struct RestoredQueue {
    QueueName name;
    const QueueDefinition* definition;
};

std::vector<QueueNotice> find_lifetimes(const std::vector<RestoredQueue>& queues);

// After how long without use RabbitMQ deletes it, if ever.
std::optional<std::chrono::milliseconds> expiry_of(const QueueDefinition& queue);

}  // namespace hot_backup
