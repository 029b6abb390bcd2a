// Skipped backups: those that only their ID selects, because an earlier or concurrent one describes
// the cluster better. docs/reference/clusters.md, "Network partitions".
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

// Marks the backups that lost nodes have created since `recover-cluster` fenced them, and moves
// them to the timeline NAME-fenced. Those nodes cannot know that they have left their timeline: the
// evidence is in the survivors' backups. If both sides were recovered, the later recovery counts.
void separate_fenced(std::vector<BackupOrigin>& origins);

// Marks each backup of a minority whose nodes are missing from the previous or next backup of the
// majority. Without that evidence, the other nodes may simply be down. `origins` are oldest first.
void skip_partitioned(std::vector<BackupOrigin>& origins);

// Marks the newest backups if `recover-cluster` has created them: they lack the lost nodes' queues.
void skip_recovery_backups(const Repository& repository, std::vector<BackupOrigin>& origins);

// Marks the backups of the newest lineage if `undo` has created them all, as after a reset. Nobody
// has asked for a backup of that data. The lineages are assigned.
void mark_incidental(const Repository& repository, std::vector<BackupOrigin>& origins);

}  // namespace hot_backup
