// Check of a version 2 queue index (.qi) and of the queue's own store (.qs).
//
// The store has checksums and the index has none, so the store decides. It also has the messages
// that were acknowledged, which is why a rebuilt index may bring duplicates.
#pragma once

#include "sidecar/rabbitmq/salvage/classic_shared_store.hpp"

namespace hot_backup::classic_salvage {

void check_index_v2(NodeCheck& check, const SharedStore& shared, QueueDirectory& queue);

}  // namespace hot_backup::classic_salvage
