// Lifetimes: finds queues that are short-lived or whose messages are, so that restored data may
// disappear before anyone inspects it.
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
