// Survivors: finds the running members of a cluster, even while they boot, and completes their
// boot.
#pragma once

#include "sidecar/lost_nodes/cluster_rpc.hpp"

namespace hot_backup::cluster_recovery {

struct Survivors {
    bool khepri = false;
    Nodes nodes = {};
    Nodes members = {};  // including the lost nodes that have not been removed yet
};

// Throws Error if the node has not read its feature flags yet.
bool uses_khepri(ClusterRpc& rpc);

// Throws Error if a member that is not lost is down, or has not started its metadata store yet.
Survivors find_survivors(ClusterRpc& rpc, const Nodes& lost);
// Throws Error if one of the `observers` can see that a lost node is running.
void require_lost(ClusterRpc& rpc, const Nodes& observers, const Nodes& lost);

// The Mnesia tables that no survivor has loaded, each with the node to load it from.
std::vector<std::pair<std::string, std::string>> waiting_tables(ClusterRpc& rpc,
                                                                const Survivors& survivors);
// The nodes on which RabbitMQ has not finished booting. Throws Error if it is stopped on one.
Nodes booting_nodes(ClusterRpc& rpc, const Nodes& nodes);
// As `rabbitmqctl forget_cluster_node`, after the Raft groups have been changed.
void forget_lost(ClusterRpc& rpc, const Survivors& survivors, const Nodes& lost);

}  // namespace hot_backup::cluster_recovery
