// Check of a version 1 queue index: its segments (.idx), its journal, and the vhost's `.config`,
// which relates the two.
//
// The files have no checksums. After damage the check reads on at the next publication whose id is
// also in its own message or in the shared store.
#pragma once

#include "sidecar/rabbitmq/salvage/classic_shared_store.hpp"

namespace hot_backup::classic_salvage {

// Checks all queues of a vhost.
void check_indexes_v1(NodeCheck& check, const SharedStore& shared,
                      const std::string& vhost_directory, std::vector<QueueDirectory>& queues);

}  // namespace hot_backup::classic_salvage
