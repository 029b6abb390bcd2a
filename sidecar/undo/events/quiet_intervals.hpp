// Quiet intervals: the Raft outlines of two backups spare a search the logs of most quorum queues.
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// A list needs neither the unobserved times nor the drops that are not worth listing.
enum class SearchPurpose { undo, list };

// True only if a replay of the queue's logs would find nothing for this purpose.
bool is_quiet_interval(const BackupInterval& interval, SearchPurpose purpose);

}  // namespace hot_backup
