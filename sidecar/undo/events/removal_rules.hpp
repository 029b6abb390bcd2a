// Removal rules: the decisions of a search that depend only on the events that it has found.
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

inline constexpr std::uint64_t smallest_notable_loss = 10;

// More than ten times.
constexpr bool is_much_larger(std::uint64_t messages, std::uint64_t other) {
    return messages > 10 * other;
}

bool has_deletion(const FoundRemovals& found);
std::uint64_t count_discarded(const std::vector<RemovalEvent>& events);

// Two images are compared for a drop only if the logs leave a time unobserved, and show no purge
// or deletion that explains their difference.
bool may_hide_purge(const FoundRemovals& found);

// The list omits what happens all day: drops of fewer than ten messages, drops that consumers or
// omitted transient messages explain, and deletions of empty queues that were not durable.
bool is_worth_listing(const RemovalEvent& removal, bool was_durable);

// It also omits a trickle at the delivery limit: fewer than ten messages in each of three or more
// backups, or none that are known. `removals` are the last first.
void omit_trickles(std::vector<RemovalEvent>& removals);

// Sorts the events between two backups, the last first. An inferred deletion is the last event of a
// queue that is gone, but precedes whatever happened to a queue that replaced it.
void sort_last_first(std::vector<RemovalEvent>& removals, bool queue_exists);

}  // namespace hot_backup
