#include "sidecar/repository/lineage/backup_order.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>

namespace hot_backup {
namespace {

// Whether the node made the live backup before its files were in the state of the offline one.
// Stamps take precedence, because copying files can reset their modification times.
bool precedes_offline(const BackupOrigin& live, const BackupOrigin& offline) {
    const BackupStamp& issued = live.nodes.at(offline.name);
    const BackupStamp& last = offline.nodes.at(offline.name);
    if (!last.instance.empty() && issued.instance == last.instance) {
        return issued.sequence <= last.sequence;
    }
    return live.sequence <= last.sequence || live.instant <= offline.instant;
}

// The offline backup's timestamp, clamped between its live neighbours. `live` must be sorted.
std::uint64_t offline_sequence(const BackupOrigin& offline, const std::vector<BackupOrigin>& live) {
    const auto lowest = offline.nodes.at(offline.name).sequence;
    auto sequence = std::max(lowest, sequence_at(offline.instant));
    for (auto other = live.rbegin(); other != live.rend(); ++other) {
        if (!other->nodes.contains(offline.name) || other->timeline != offline.timeline ||
            (!other->identity.empty() && other->identity != offline.identity)) {
            continue;
        }
        if (precedes_offline(*other, offline)) {
            return std::max(sequence, other->sequence);
        }
        sequence = std::min(sequence, other->sequence - 1);
    }
    return sequence;
}

auto data_order(const BackupOrigin& origin) {
    return std::tuple(origin.sequence, origin.offline,
                      origin.offline ? origin.nodes.at(origin.name).sequence : 0, origin.instant,
                      std::string_view(origin.id));
}

}  // namespace

void sort_by_data(std::vector<BackupOrigin>& origins) {
    std::vector<BackupOrigin> offline;
    std::ranges::copy_if(origins, std::back_inserter(offline), &BackupOrigin::offline);
    std::erase_if(origins, std::mem_fn(&BackupOrigin::offline));
    std::ranges::sort(origins, {}, data_order);
    for (BackupOrigin& origin : offline) {
        origin.sequence = offline_sequence(origin, origins);
    }
    origins.append_range(std::views::as_rvalue(offline));
    std::ranges::sort(origins, {}, data_order);
}

}  // namespace hot_backup
