// Departed nodes: finds the last backups of nodes that have left their cluster, or were replaced
// under the same name. Later backups look complete, but lack the node's classic queues.
#pragma once

#include "sidecar/repository/maintenance/verdict.hpp"

namespace hot_backup {

inline constexpr std::chrono::days departure_grace{30};

struct Departure {
    // The node's last backup, its last one that is not bad, and its last checked one. Also the
    // same three among those whose part of the node is in this repository.
    std::set<const BackupOrigin*> last_backups;
    // The oldest remaining backup without the node. It dates the departure, so it has to be kept
    // too.
    const BackupOrigin* first_without = nullptr;
};

// The departures of the grace period before `time`. `conditions` is indexed by position.
std::vector<Departure> recent_departures(const Lineage& branch,
                                         const std::vector<BackupCondition>& conditions,
                                         Timestamp time);

}  // namespace hot_backup
