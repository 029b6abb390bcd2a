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
    std::string backup;  // its own, or its part
    Path target;
};

struct NeighbourCheck {
    std::vector<Neighbour> neighbours;
    std::vector<Neighbour> blocking;  // those that prevent the restore; none with `beside_cluster`
};

// Asks the other nodes of the cluster that these were in when they were backed up, or have joined
// since as far as the repository and the directory that is replaced know. `cluster_backup`: of
// which they are parts; else empty.
NeighbourCheck check_neighbours(const Repository& repository, const std::string& cluster_backup,
                                const std::vector<NodeToRestore>& nodes,
                                const NodeCredentials& credentials, const NeighbourRules& rules);

// The entry in a cluster backup's log from which the next check learns that `node` was restored.
LogEvent restore_event(const std::string& node, const std::string& target);

}  // namespace hot_backup
