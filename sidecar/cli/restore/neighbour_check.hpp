// Neighbour check: refuses to restore only some nodes of a cluster while other members are running
// with newer state.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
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

// Asks the other nodes of the cluster that these were in when they were backed up, or have joined
// since as far as the repository and the directory that is replaced know. `cluster_backup`: of
// which they are parts; else empty. Error failed: one of the others runs, and --beside-cluster was
// not given. Warns where nobody can tell.
std::vector<Neighbour> check_neighbours(const Repository& repository,
                                        const std::string& cluster_backup,
                                        const std::vector<NodeToRestore>& nodes,
                                        const Arguments& arguments, Output& output);

// For the next restore of another node of the backup, or of this one again.
void log_restore(const Repository& repository, const std::string& cluster_backup,
                 const std::string& node, const Path& target, Output& output);

OrderedJson to_json(const std::vector<Neighbour>& neighbours);

}  // namespace hot_backup
