// Lost writers: finds nodes that are named as lost but still write backups, which shows that they
// run behind a network partition.
#pragma once

#include "sidecar/lost_nodes/recovery_plan.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup::cluster_recovery {

// Error failed: one has made a backup without `survivors` after `started`, when one of these began
// to run, and its next one is not yet overdue.
void require_no_backups(const Repository& repository, const Nodes& lost, const Nodes& survivors,
                        Timestamp started);

}  // namespace hot_backup::cluster_recovery
