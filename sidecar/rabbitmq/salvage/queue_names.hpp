// Queue names: finds the names of queues in the bytes of the metadata, however damaged it is. They
// identify a queue whose own files have lost its name, or never had it in full.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <set>

namespace hot_backup {

// Includes deleted queues, and queues of other nodes.
std::set<QueueName> queue_names_in_metadata(DataDirectory& data);

}  // namespace hot_backup
