// Removal rules: the decisions of a search that depend only on the events that it has found.
#pragma once

#include "sidecar/contents/removals/removal.hpp"

namespace hot_backup {

bool has_deletion(const FoundRemovals& found);

// Two images are compared for a drop only if the logs leave a time unobserved, and show no event
// that explains their difference.
bool may_hide_purge(const FoundRemovals& found);

// The list omits what happens all day: drops of fewer than ten messages, drops that consumers or
// omitted transient messages explain, and deletions of empty queues that were not durable.
bool is_worth_listing(const RemovalEvent& removal, bool was_durable);

// Sorts the events between two backups, the last first. An inferred deletion is the last event of a
// queue that is gone, but precedes whatever happened to a queue that replaced it.
void sort_last_first(std::vector<RemovalEvent>& removals, bool queue_exists);

}  // namespace hot_backup
