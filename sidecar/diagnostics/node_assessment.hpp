// Node assessment: the verdict on a repository for `status` and `check`. The page and the health
// check get the same Assessment from `list --node-state`.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/maintenance/assessment.hpp"

namespace hot_backup {

struct AssessedNode {
    std::string name;
    bool is_certain = false;  // false: the name is only the default, and no such node answers
    std::optional<erlang::NodeOptions> plugin = {};  // none: its plugin is not running
};

struct NodeAssessment {
    RepositoryOrigins origins;
    NodeState node;
    Assessment assessment;
};

// A node that is down is judged by the identity and timeline of its newest backup.
NodeAssessment assess_for_node(const Repository& repository, const AssessedNode& node);

}  // namespace hot_backup
