// Removal file: the keys of all messages that one LoggedRemoval removed, and those of the
// messages that the backup before it may lack. Keys are those of QueueContents::key().
// docs/internals/format.md, "The undo log".
#pragma once

#include "sidecar/message_log/inventory.hpp"
#include "sidecar/message_log/spool_record.hpp"
#include "sidecar/rabbitmq/queue/fifo_state.hpp"
#include "sidecar/undo/log/undo_table.hpp"

#include <functional>

namespace hot_backup {

struct KeyRange {
    std::uint64_t first = 0;
    std::uint64_t end = 0;
    // Otherwise the range is from before a restart, and stands for its persistent messages only.
    bool is_certain = true;
    Timestamp since = {};  // before this time, its keys may have meant other messages
};

// Disjoint ranges, for lookups.
class KeySet {
public:
    explicit KeySet(std::vector<KeyRange> ranges);

    // The lowest range that has one of these keys, or null.
    const KeyRange* find(std::uint64_t first, std::uint64_t end) const;
    const KeyRange* find(std::uint64_t key) const { return find(key, key + 1); }

private:
    std::vector<KeyRange> ranges_;
};

// The file's first record.
struct RemovalHead {
    LoggedRemoval removal;
    // The log has followed the queue without a gap from this time on.
    Timestamp proven_since = {};
    // Of a deleted queue: its record, as the payload of a metadata chunk. Empty if it is unknown.
    std::string declaration = {};
    std::vector<KeyRange> keys = {};  // in queue order
    fifo::Shuffle shuffle = fifo::Shuffle::none;
    HeldMessages held = {};
};

std::string encode_removal_head(const RemovalHead& head);
// Error failed: the file is missing or invalid.
RemovalHead read_removal_head(DataDirectory& files, std::string_view path);

// A message in a batch of the spool, or in a later record of a removal file.
struct UndoEntry {
    std::uint64_t key = 0;
    Timestamp time;  // when it entered a classic queue; when it expires in a quorum queue, or 0
    std::string_view term;
};

// As a record of its own.
std::string encode_undo_entry(const UndoEntry& entry);
// Error failed: the bytes are too short.
UndoEntry read_undo_entry(FieldReader& reader);
// Visits a removal file's entries with the offsets of their records, and skips corrupt ones.
void for_each_undo_entry(DataDirectory& files, const DataFile& file,
                         const std::function<void(const UndoEntry&, std::uint64_t)>& consume);

}  // namespace hot_backup
