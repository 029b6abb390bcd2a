// Queue damage: selects the damage in a stopped node's files that concerns one queue.
#pragma once

#include "sidecar/contents/node/checked_node.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// Returns the damage in the queue's own files and, if the queue is affected, in shared files.
std::vector<FileDamage> damage_of_queue(CheckedNode& checked, const std::string& node,
                                        const FoundQueue& queue);

}  // namespace hot_backup
