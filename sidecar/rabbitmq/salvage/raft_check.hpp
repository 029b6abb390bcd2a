// Raft check: the files of a node's two Ra systems, `quorum` and `coordination`.
#pragma once

#include "sidecar/rabbitmq/salvage/node_check.hpp"

namespace hot_backup {

// A server whose own log is intact keeps its files. Any other gets a new log, or is removed if it
// is neither a quorum queue nor Khepri.
void check_raft_systems(NodeCheck& check);

// Rebuilds a log that the strict reader rejects, keeping every message that may still be in the
// queue. The result is for the readers only: RabbitMQ must not boot from it. Throws
// UnsupportedQueue if the node has no member of the queue, or has files of an unknown format.
QueueLoss rebuild_quorum_queue(RepairedDirectory& data, const std::string& node,
                               const QueueName& queue);

}  // namespace hot_backup
