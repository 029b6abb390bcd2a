// Predecessors: the backups of lost brokers that a successor's retention lets age out.
// docs/reference/retention.md, "After a recovery".
#pragma once

#include "sidecar/repository/lineage/successors.hpp"

#include <vector>

namespace hot_backup {

struct EndedBranch {
    const Lineage* branch;
    const BrokerSuccession* succession;
};

// The branches that the node has succeeded, directly or not. A branch counts only if its restore
// was complete, and if it has had no backup since. It points into the arguments.
std::vector<EndedBranch> find_ended_branches(const std::vector<Lineage>& branches,
                                             const std::vector<BrokerSuccession>& successions,
                                             const NodeState& node);

}  // namespace hot_backup
