// Something to be said of queues before they are restored: the same sentence, or more, of all of
// them.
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
