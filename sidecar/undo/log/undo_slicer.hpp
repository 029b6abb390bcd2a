// Undo slicer: takes from an undo spool what a backup stores. That is a small table, and a removal
// file for each purge, deletion or discard. Without one, it reads no message.
#pragma once

#include "sidecar/undo/log/undo_spool.hpp"

namespace hot_backup {

struct UndoSeal {
    Timestamp covered;  // as in UndoCursor
    Timestamp instant;
    Timestamp sealed;
    std::string exclude = {};
    std::vector<QueueName> untapped = {};  // an empty name: all classic queues
    bool has_expiry_policy = true;         // otherwise every expiry is routine
    // Whether the repository can take this many more bytes.
    std::function<bool(std::uint64_t)> has_room = [](std::uint64_t) { return true; };
    // What one backup stores of discarded messages: by changed limits, and at the delivery limit.
    std::uint64_t window_bytes = std::uint64_t{256} << 20;
    std::uint64_t delivery_limit_bytes = std::uint64_t{32} << 20;
};

struct UndoSlice {
    UndoTable table;
    UndoCursor cursor;  // for the node, once the backup is published
    // They stay in the spool for lack of room, so that they cannot make every backup fail.
    std::vector<LoggedRemoval> deferred = {};
    // The log has started since the previous backup, as at a restart of the node. Only the backups
    // around a restart show which transient messages it has discarded.
    bool follows_start = false;
    std::size_t routine_removals = 0;  // of those in the table
};

// Appends to the file of UndoTable::removals[number]. The numbers ascend.
using StoreRemoval = std::function<void(std::size_t number, std::string_view bytes)>;

// Throws what reading or storing throws.
UndoSlice slice_undo_log(const UndoSpool& spool, const UndoSeal& seal, const StoreRemoval& store);

// Extends the table over the time of `earlier` if that has no gap, and no events or only routine
// ones. `earlier` must end where the table begins. False, and no change: they exclude different
// queues.
bool continue_undo_table(UndoTable& table, const UndoTable& earlier, bool had_only_routine);

}  // namespace hot_backup
