// Queue notice: a text that is shown before a restore, and the queues that it applies to.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct QueueNotice {
    std::string what;  // without the queues' names
    std::vector<QueueName> queues;
};

}  // namespace hot_backup
