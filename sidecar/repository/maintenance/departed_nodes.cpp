#include "sidecar/repository/maintenance/departed_nodes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

struct LastBackups {
    const BackupOrigin* any = nullptr;
    const BackupOrigin* good = nullptr;
    const BackupOrigin* checked = nullptr;
};

bool has_departed(const std::string& node, const BackupOrigin& last, const BackupOrigin& next) {
    const auto present = next.nodes.find(node);
    if (present == next.nodes.end()) {
        return next.of_cluster && std::ranges::count(next.members, node) == 0;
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
    std::map<bool, std::map<std::string, LastBackups>> kinds;
    for (const BackupOrigin* origin : branch.backups) {
        auto& nodes = kinds[origin->of_cluster];
        // The sequence number is not affected by a clock that was behind.
        const bool is_recent = std::max(origin->sequence, sequence_at(origin->instant)) >
                               sequence_at(time - departure_grace);
        std::erase_if(nodes, [&](const auto& entry) {
            const auto& [node, last] = entry;
            const bool departed = has_departed(node, *last.any, *origin);
            if (departed && is_recent) {
                departures.push_back({{last.any, last.good, last.checked}, origin});
                departures.back().last_backups.erase(nullptr);
            }
            return departed;
        });
        const BackupCondition& condition = conditions[origin->position];
        for (const auto& [node, stamp] : origin->nodes) {
            LastBackups& last = nodes[node];
            last = {origin, condition.is_bad() ? last.good : origin,
                    condition.checked ? origin : last.checked};
        }
    }
    return departures;
}

}  // namespace hot_backup
