// Definition search: compares the successive backups of a broker, and finds its definition events.
#pragma once

#include "sidecar/contents/replay/backup_chain.hpp"
#include "sidecar/undo/plan/definition_event.hpp"

#include <chrono>
#include <functional>

namespace hot_backup {

struct DefinitionSearch {
    // An event is found if the time between its two backups overlaps this period.
    Timestamp since = {};
    Timestamp until = Timestamp::max();
    // The search ends at the first backup after the deadline, or after an event that `is_enough`.
    std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
    std::function<bool(const DefinitionEvent&)> is_enough = {};
};

struct FoundDefinitionEvents {
    std::vector<DefinitionEvent> events = {};  // the last first, including additions
    Timestamp from = {};                       // how far back the search got
    // A sentence for each backup or record that could not be compared, and may hide an event.
    std::vector<std::string> warnings = {};
};

// A backup with incomplete or unreadable metadata is skipped, and its neighbors are compared.
FoundDefinitionEvents find_definition_events(BackupChain& chain, const DefinitionSearch& search);

// All definitions of the newest backup with complete metadata. Right after an undo's own backup,
// they can serve as the live ones.
DefinitionSet newest_definitions(BackupChain& chain);

}  // namespace hot_backup
