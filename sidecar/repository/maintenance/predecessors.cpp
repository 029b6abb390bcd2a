#include "sidecar/repository/maintenance/predecessors.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

bool is_named_successor(const BrokerSuccession& succession, const DataIdentity& data) {
    const bool has_timeline =
        succession.successor_timeline == data.timeline ||
        std::ranges::contains(data.succeeds, succession.successor_timeline, &Succession::timeline);
    return succession.successor == data.id && has_timeline;
}

bool is_named_predecessor(const BrokerSuccession& succession, const Lineage& branch) {
    return branch.identity() == succession.predecessor &&
           branch.newest().head == succession.predecessor_timeline &&
           branch.names.contains(succession.predecessor_node);
}

bool has_no_later_backup(const Lineage& branch, const BrokerSuccession& succession) {
    return std::ranges::all_of(branch.backups, [&](const BackupOrigin* backup) {
        return backup->sequence <= succession.through;
    });
}

}  // namespace

std::vector<EndedBranch> find_ended_branches(const std::vector<Lineage>& branches,
                                             const std::vector<BrokerSuccession>& successions,
                                             const NodeState& node) {
    std::vector<EndedBranch> ended;
    std::set<std::string> succeeded;
    for (const auto& succession : successions | std::views::reverse) {
        const bool leads_to_node =
            is_named_successor(succession, node.data) || succeeded.contains(succession.successor);
        const bool hands_over = succession.is_complete && succession.keeps_retention;
        if (!leads_to_node || !hands_over || succession.predecessor == node.data.id) {
            continue;
        }
        bool is_alive = false;
        for (const auto& branch : branches) {
            if (!is_named_predecessor(succession, branch)) {
                continue;
            }
            if (has_no_later_backup(branch, succession)) {
                ended.push_back({&branch, &succession});
            } else {
                is_alive = true;
            }
        }
        if (!is_alive) {
            succeeded.insert(succession.predecessor);
        }
    }
    return ended;
}

}  // namespace hot_backup
