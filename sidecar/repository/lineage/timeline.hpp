// Timelines: the branches in the history of one identity. docs/reference/identity.md, "Timelines".
//
// A timeline has ended only when an administrator confirms a successor, and only as long as it gets
// no further backup. Its backups then count as the successor's.
#pragma once

#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

// Sets `head`, `head_since` and `head_name`, and moves the backups of succeeded timelines before
// those of their successors. `origins` are sorted by data. `node` may know of a later confirmation
// than any backup, and its own timeline has not ended.
void follow_successions(std::vector<BackupOrigin>& origins, const NodeState& node);

// The sequence number at which the node's timeline began, or will begin.
std::uint64_t timeline_start(const NodeState& node);

// Whether the backup is of the lineage of `last`, and on its timeline or older than that timeline.
bool is_in_history_of(const BackupOrigin& origin, const BackupOrigin& last);

// The backups that led to the one with this ID, oldest first, and ending with it.
std::vector<const BackupOrigin*> history_up_to(const std::vector<BackupOrigin>& origins,
                                               const std::string& id);

// The sequence number of a backup that is on the node's timeline and under its name, but that the
// node cannot have made: it was cloned, or its disk was reverted.
std::optional<std::uint64_t> foreign_sequence(const BackupOrigin& origin, const NodeState& node);

// Whether the backup is on the node's timeline, but newer than the last one that the node knows of.
// It may have missed the backup, or its cluster may have been reverted since.
bool postdates_node(const BackupOrigin& origin, const NodeState& node);

// The members of a cluster adopt the later of their timelines.
bool is_later_timeline(std::string_view one, std::string_view other);

}  // namespace hot_backup
