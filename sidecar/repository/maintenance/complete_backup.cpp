#include "sidecar/repository/maintenance/complete_backup.hpp"

#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/repository/maintenance/assessment.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {

std::string omitted_messages_hint(const Repository& repository, const std::string& backup_id) {
    const auto origins = read_origins(repository, few_samples).readable;
    const auto chosen = std::ranges::find(origins, backup_id, &BackupOrigin::id);
    for (const auto& origin : origins | std::views::reverse) {
        const bool is_earlier = chosen != origins.end() && origin.position < chosen->position &&
                                is_in_history_of(origin, *chosen);
        if (is_earlier && omits_nothing(origin)) {
            return "The last backup before it that omits nothing is " + origin.id +
                   ". To add its messages, restore the queue from that backup with --missing.";
        }
    }
    return "No earlier backup is complete. `history` shows which ones have messages of the queue.";
}

}  // namespace hot_backup
