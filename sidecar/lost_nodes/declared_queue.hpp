// Declared queues: the records of a running cluster's queues, including unavailable ones.
#pragma once

#include "sidecar/lost_nodes/cluster_rpc.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

namespace hot_backup::cluster_recovery {

struct DeclaredQueue {
    Term record;
    Term resource;
    QueueName name = {};
    AnyQueueType type = {};
    Term process = {};  // the leader: a pid, or a Raft server ID
    Term type_state = {};
    Nodes nodes = {};
    bool transient = false;  // exclusive or not durable
};

// Sorted by name. With Mnesia only the durable ones: it drops the others with their node.
std::vector<DeclaredQueue> declared_queues(ClusterRpc& rpc, bool khepri);
// The record that clients use. Throws Error if there is none.
DeclaredQueue current_record(ClusterRpc& rpc, const DeclaredQueue& queue);
// Deletes the record and its bindings, without contacting the queue.
void delete_record(ClusterRpc& rpc, const DeclaredQueue& queue);

}  // namespace hot_backup::cluster_recovery
