// Names of classic queues and their vhosts. A directory is named by a hash, which confirms a name
// from any source: `.queue_name`, `.vhost`, the metadata, or the routing key of a message.
#pragma once

#include "sidecar/rabbitmq/salvage/classic_shared_store.hpp"

namespace hot_backup::classic_salvage {

// Names the queues, apart from those that have neither a name nor messages, and returns the name of
// their vhost. Moves the directories whose names had to be derived, so it comes after all other
// checks.
std::string resolve_names(NodeCheck& check, SharedStore& shared, const std::string& vhost_directory,
                          std::vector<QueueDirectory>& queues);

// Splits QueueDirectory::name into the name of the queue and the priority.
std::pair<std::string, std::optional<std::int64_t>> split_priority(const std::string& name);

}  // namespace hot_backup::classic_salvage
