#include "sidecar/repository/maintenance/departed_nodes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

struct LastBackups {
    const BackupOrigin* any = nullptr;
    const BackupOrigin* good = nullptr;
    const BackupOrigin* checked = nullptr;

    void advance(const BackupOrigin* origin, const BackupCondition& condition) {
        any = origin;
        good = condition.is_bad() ? good : origin;
        checked = condition.checked ? origin : checked;
    }
};

struct BackupsOfMember {
    LastBackups anywhere;  // the node's part may be in another repository
    LastBackups here;
};

bool has_departed(const std::string& node, const BackupOrigin& last, const BackupOrigin& next) {
    const auto present = next.nodes.find(node);
    if (present == next.nodes.end()) {
        return next.of_cluster && !std::ranges::contains(next.members, node);
    }
    // A restore creates a new instance too, but with the node's data.
    const std::string& before = last.nodes.at(node).instance;
    const std::string& after = present->second.instance;
    return last.timeline == next.timeline && !before.empty() && !after.empty() && before != after;
}

}  // namespace

std::vector<Departure> recent_departures(const Lineage& branch,
                                         const std::vector<BackupCondition>& conditions,
                                         Timestamp time) {
    std::vector<Departure> departures;
    // Cluster backups and the backups of single members never displace each other.
    std::map<bool, std::map<std::string, BackupsOfMember>> kinds;
    for (const BackupOrigin* origin : branch.backups) {
        auto& nodes = kinds[origin->of_cluster];
        // The sequence number is not affected by a clock that was behind.
        const bool is_recent = std::max(origin->sequence, sequence_at(origin->instant)) >
                               sequence_at(time - departure_grace);
        std::erase_if(nodes, [&](const auto& entry) {
            const auto& [node, backups] = entry;
            const auto& [last, here] = backups;
            const bool departed = has_departed(node, *last.any, *origin);
            if (departed && is_recent) {
                departures.push_back(
                    {{last.any, last.good, last.checked, here.any, here.good, here.checked},
                     origin});
                departures.back().last_backups.erase(nullptr);
            }
            return departed;
        });
        const BackupCondition& condition = conditions[origin->position];
        for (const auto& [node, stamp] : origin->nodes) {
            nodes[node].anywhere.advance(origin, condition);
            if (origin->has_part_here(node)) {
                nodes[node].here.advance(origin, condition);
            }
        }
    }
    return departures;
}

}  // namespace hot_backup
