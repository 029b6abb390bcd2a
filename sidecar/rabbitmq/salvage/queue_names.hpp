// Queue names: finds the names of queues in the bytes of the metadata, however damaged it is. They
// identify a queue whose own files have lost its name, or never had it in full.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <functional>
#include <set>

namespace hot_backup {

// The name is at `place` in `bytes`, a part of a file.
using NameInMetadata = std::function<void(QueueName, std::string_view bytes, std::size_t place)>;
void for_each_name_in_metadata(DataDirectory& data, const NameInMetadata& consume);

// Includes deleted queues, and queues of other nodes.
std::set<QueueName> queue_names_in_metadata(DataDirectory& data);

}  // namespace hot_backup
