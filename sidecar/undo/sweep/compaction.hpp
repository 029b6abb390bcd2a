// Compaction: frees the records of classic queues that no undo can need.
//
// A batch stays if it has a message of a removal that no backup has stored, or one that may still
// be in its queue and is newer than the last backup. Records only move to a file with a higher
// number, before the old one is deleted. So an interruption leaves duplicates, and loses nothing.
#pragma once

#include "sidecar/undo/log/undo_spool.hpp"

namespace hot_backup {

// Returns the size of the complete files that remain. Batches that only discards need keep at most
// `discard_room` bytes: the oldest of each queue, in fair shares. Throws Error failed.
std::uint64_t compact_undo_spool(const std::string& directory, const UndoSpool& spool,
                                 std::uint64_t discard_room);

}  // namespace hot_backup
