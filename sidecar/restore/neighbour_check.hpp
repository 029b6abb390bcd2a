// Neighbour check: refuses to restore only some nodes of a cluster while other members are running
// with newer state.
#pragma once

#include "sidecar/broker/node_access.hpp"
#include "sidecar/repository/format/log_event.hpp"
#include "sidecar/repository/repository.hpp"
#include "sidecar/restore/neighbours.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct NodeToRestore {
    std::string node;
    std::string backup;  // the ID of the node's backup or part; empty if it has none
    Path target;
};

struct NeighbourCheck {
    std::vector<Neighbour> neighbours;
    std::vector<Neighbour> blocking;  // those that prevent the restore; none with `beside_cluster`
    std::string unread = {};          // why the backup's own list of members is unknown
};

// Queries the other members of the cluster that `nodes` belonged to at backup time, or joined later
// according to the repository and the directory being replaced. `cluster_backup`: the cluster
// backup that their parts belong to, or empty.
NeighbourCheck check_neighbours(const Repository& repository, const std::string& cluster_backup,
                                const std::vector<NodeToRestore>& nodes,
                                const NodeCredentials& credentials, const NeighbourRules& rules);

// The entry in a cluster backup's log from which the next check learns that `node` was restored.
LogEvent restore_event(const std::string& node, const std::string& target);

}  // namespace hot_backup
