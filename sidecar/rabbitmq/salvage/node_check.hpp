// Node check: checks every file of a stopped node without a broker, and repairs the damage in a
// view, so that both the queue readers and RabbitMQ find all that can still be read.
#pragma once

#include "sidecar/rabbitmq/salvage/findings.hpp"
#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"

#include <set>

namespace hot_backup {

// What the check of each file format works on. A check never fails because of a file's content,
// changes nothing in an undamaged directory, and adds to `findings` every queue that has files.
struct NodeCheck {
    RepairedDirectory& data;
    std::string node;
    std::set<QueueName> known_names;  // see queue_names.hpp
    Findings findings = {};
};

// The damage is ordered by path and offset, the queues by name.
Findings check_node(RepairedDirectory& data, const std::string& node);

}  // namespace hot_backup
