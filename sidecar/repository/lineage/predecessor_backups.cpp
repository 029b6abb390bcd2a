#include "sidecar/repository/lineage/predecessor_backups.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {

std::vector<PredecessorBackups> backups_of_predecessors(const std::vector<BackupOrigin>& origins,
                                                        const BackupOrigin& successor,
                                                        Timestamp since, Timestamp until) {
    std::vector<PredecessorBackups> found;
    for (const auto& origin : origins | std::views::reverse) {
        const bool is_in_period = origin.instant >= since && origin.instant <= until;
        if (!is_in_period || !std::ranges::contains(successor.supersedes, origin.identity)) {
            continue;
        }
        const auto known = std::ranges::find_if(
            found, [&](const auto& one) { return one.last->identity == origin.identity; });
        if (known != found.end()) {
            ++known->count;
        } else {
            found.push_back({1, &origin});
        }
    }
    return found;
}

}  // namespace hot_backup
