// Unrecorded discard: signs that a limit has removed messages while no log would have shown that.
// They keep an undo from taking an earlier purge for the accident.
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// Of the time between two backups.
struct DiscardSigns {
    DiscardLimits usual = {};    // at the purge
    DiscardLimits present = {};  // in the later backup
    std::uint64_t depth = 0;     // the higher of the two
    bool has_consumers = false;  // that held messages
    QueueTraffic traffic = {};
    std::uint64_t policy_changes = 0;  // of this queue, since the purge
};

// What suggests a discard, as a clause for the user. Empty if nothing does.
std::string explain_discard_signs(const DiscardSigns& signs);

// Examines the time before each of these backups, if it is after the purge.
std::optional<ResultGap> find_unrecorded_discard(BackupChain& chain, const RemovalEvent& purge,
                                                 const std::vector<std::size_t>& backups);

}  // namespace hot_backup
