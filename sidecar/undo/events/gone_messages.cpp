#include "sidecar/undo/events/gone_messages.hpp"

#include "sidecar/contents/replay/classic_replay.hpp"

#include <algorithm>
#include <numeric>

namespace hot_backup {

std::vector<std::uint64_t> gone_positions(BackupQueue& earlier, BackupQueue& later,
                                          KeySampling sampling) {
    const auto before = key_order_of(earlier);
    const auto difference = compare_keys(before, key_order_of(later), sampling);
    std::vector<std::uint64_t> gone;
    for (const auto& [old_position, new_position] : difference.samples) {
        if (replay_identity(earlier.read(old_position).value()) !=
            replay_identity(later.read(new_position).value())) {
            gone.push_back(old_position);
        }
    }
    if (!gone.empty() && sampling == KeySampling::ends) {
        gone.resize(before.size());
        std::iota(gone.begin(), gone.end(), std::uint64_t{0});
        return gone;
    }
    for (std::size_t rank = 0; rank < before.size(); ++rank) {
        if (difference.removed[rank]) {
            gone.push_back(before[rank].position);
        }
    }
    std::ranges::sort(gone);
    return gone;
}

}  // namespace hot_backup
