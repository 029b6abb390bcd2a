// Stream names: finds the queue that each directory in stream/ belongs to.
//
// A directory is named VHOST_QUEUE_TIME, with `_` for every character outside of Base64, so its
// name alone is ambiguous.
#pragma once

#include "sidecar/rabbitmq/salvage/node_check.hpp"

namespace hot_backup {

// Returns one queue for each directory. Names are unique, also among the queues in the findings.
std::vector<FoundQueue> name_streams(NodeCheck& check, const std::set<std::string>& directories);

}  // namespace hot_backup
