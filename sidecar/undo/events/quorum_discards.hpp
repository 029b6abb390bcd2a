// Quorum discards: what a quorum queue's limits removed, from its Raft log or the message log.
#pragma once

#include "sidecar/undo/events/queue_lives.hpp"
#include "sidecar/undo/log/discard_replay.hpp"

namespace hot_backup {

// The changes of one queue's limits. A window may span many backups, each of which is read once.
struct LimitChanges {
    struct Interval {
        std::optional<QuorumWindow> last_window = {};
        bool has_declaration = false;  // earlier intervals are about another queue
    };
    std::map<std::size_t, Interval> by_later_backup;
};

// Adds one event for each cause, episode and dead letter route.
void find_quorum_discards(const BackupInterval& interval, const std::shared_ptr<QueueLife>& life,
                          FoundRemovals& found);

// The first index from which the log proves that nothing was discarded, not even routinely. It
// looks no further back than `from_index`.
std::uint64_t undiscarded_from(const RaLog& log, std::uint64_t from_index);

}  // namespace hot_backup
