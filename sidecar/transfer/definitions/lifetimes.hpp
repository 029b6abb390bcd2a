// Queues that will not last, and those whose messages will not: what is restored may be gone again
// before anybody looks.
#pragma once

#include "sidecar/transfer/definitions/queue_notice.hpp"
#include "sidecar/transfer/definitions/queue_settings.hpp"

#include <vector>

namespace hot_backup {

struct RestoredQueue {
    QueueName name;
    QueueSettings settings;
    bool gets_messages = true;
};

std::vector<QueueNotice> find_lifetimes(const std::vector<RestoredQueue>& queues);

}  // namespace hot_backup
