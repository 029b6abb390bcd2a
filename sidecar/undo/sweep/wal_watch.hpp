// WAL watch: reads what Ra has added to its write-ahead logs since the last sweep, for purges,
// deletions, holes, and entries that may have discarded messages.
#pragma once

#include "sidecar/undo/log/undo_spool.hpp"
#include "sidecar/undo/sweep/sweep.hpp"

namespace hot_backup {

struct MemberNews {
    std::map<std::uint64_t, Timestamp> removals;  // by index
    // Removals that were never committed: a later leader has replaced their entries.
    std::vector<std::uint64_t> overwritten;
    // A member that has received or taken a snapshot skips the entries before it.
    std::vector<std::pair<Timestamp, Timestamp>> holes;
};

// Returns only the members that have news, by UID, and advances `progress`. A log that is missing
// or corrupt becomes a gap there.
std::map<std::string, MemberNews> read_new_entries(DataDirectory& files,
                                                   const SweepRequest& request,
                                                   RaftProgress& progress);

}  // namespace hot_backup
