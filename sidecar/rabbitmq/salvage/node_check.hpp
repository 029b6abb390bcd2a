// Node check: checks every file of a stopped node without a broker, and repairs the damage in a
// view, so that both the queue readers and RabbitMQ find all that can still be read.
#pragma once

#include "sidecar/rabbitmq/salvage/findings.hpp"
#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"

#include <set>

namespace hot_backup {

// The context shared by the checks of all file formats. A check never fails because of a file's
// content, leaves an intact directory unchanged, and adds every queue with files to `findings`.
struct NodeCheck {
    RepairedDirectory& data;
    std::string node;
    std::set<QueueName> known_names;  // see queue_names.hpp
    Findings findings = {};
};

// The damage is ordered by path and offset, the queues by name.
Findings check_node(RepairedDirectory& data, const std::string& node);

}  // namespace hot_backup
