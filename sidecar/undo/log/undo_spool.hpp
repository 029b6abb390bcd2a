// Undo spool: the files in which a node keeps its undo log until the next backup.
// docs/internals/protocol.md, "Undo log".
#pragma once

#include "sidecar/undo/log/discard_replay.hpp"
#include "sidecar/undo/log/removal_file.hpp"

#include <map>
#include <set>

namespace hot_backup {

inline constexpr std::string_view raft_progress_path = "progress";
inline constexpr std::string_view removal_suffix = ".removal";

// What the node's last backup has stored.
struct UndoCursor {
    Timestamp instant = {};
    // That backup has the messages that entered before this time and stayed until its instant.
    Timestamp covered = {};
    std::set<std::string> stored = {};  // the IDs of removals that may still be in the spool

    // That backup may lack a quorum queue's message that was removed at this time, if it entered at
    // the returned time or later.
    Timestamp lacks_since(Timestamp removed) const;
};
std::string encode_undo_cursor(const UndoCursor& cursor);

// How far the sweeps have read the write-ahead logs.
struct RaftProgress {
    struct Discards {
        // The first entry that may have discarded something, and was not replayed yet.
        std::optional<std::uint64_t> unreplayed = {};
        // This many more entries can return messages before one may reach the delivery limit.
        std::int64_t spare_returns = 0;
        QuorumWindows windows = {};
        std::uint64_t journal_size = 0;
        bool has_new_hole = false;  // in this sweep; it is not stored

        bool are_waiting() const noexcept { return unreplayed || journal_size > 0; }
    };
    struct Member {
        std::optional<std::uint64_t> last = {};  // none: it is older than the spool, and idle
        Timestamp last_time = {};
        // The terms of its purges and deletions that are in the spool, by index.
        std::map<std::uint64_t, std::uint64_t> removals = {};
        Discards discards = {};
    };

    Timestamp swept = {};  // all that was written before this time is read; 0: no sweep yet
    std::string wal = {};  // the name of the link that was being written
    std::uint64_t offset = 0;
    std::map<std::uint64_t, std::string> writers = {};  // the UIDs, by their numbers in that file
    std::map<std::string, Member> members = {};         // by UID
    std::vector<UndoGap> gaps = {};
    Timestamp sealed = {};  // the discards up to this time are in removal files

    // Whether the removal files may lack discards from before this instant.
    bool lacks_discards(Timestamp instant) const;
};
std::string encode_raft_progress(const RaftProgress& progress);

// Messages of one priority of a classic queue, which are freed together.
struct UndoBatch {
    std::uint64_t offset = 0;  // of its record
    std::uint64_t size = 0;    // with the record's header
    std::uint64_t run = 0;
    Timestamp time;           // all its messages had entered by then
    std::uint64_t first = 0;  // its keys are within this range
    std::uint64_t end = 0;
    bool has_references = false;  // its entries refer to shared messages
};

// The records of large messages, which all queues share: their sizes by their offsets. Each is in
// the file of the batches that refer to it, before those.
using SharedRecords = std::map<std::uint64_t, std::uint64_t>;

struct UndoSpool {
    DataDirectory& files;
    UndoCursor cursor;
    // The complete files, in ascending order. The plugin is writing those with the next number.
    std::vector<DataFile> marks = {};
    std::vector<DataFile> batches = {};
    std::vector<DataFile> removals = {};  // of quorum queues

    // A corrupt file gives a new progress, with a gap until `time`.
    RaftProgress read_progress(Timestamp time) const;
    // Reads only the headers.
    void for_each_batch(const DataFile& file,
                        const std::function<void(const UndoBatch&)>& consume) const;
    // A corrupt batch has no entries, and the entry of a corrupt shared message is omitted.
    void for_each_entry(const DataFile& file, const UndoBatch& batch,
                        const std::function<void(const UndoEntry&)>& consume) const;
    SharedRecords shared_records(const DataFile& file, const UndoBatch& batch) const;
    // Includes its shared messages.
    std::uint64_t full_size(const DataFile& file, const UndoBatch& batch) const;
    // The batch's record for this offset of another file. `moved` has the new offsets of its shared
    // messages by their old ones.
    std::string moved_record(const DataFile& file, const UndoBatch& batch, std::uint64_t offset,
                             const std::map<std::uint64_t, std::uint64_t>& moved) const;
};

// `names` is a listing of `files`, and `started` the time when the spool was created. Nothing if a
// listed file has vanished: a compaction may have moved its records into one that is not listed.
std::optional<UndoSpool> open_undo_spool(DataDirectory& files,
                                         const std::vector<std::string>& names, Timestamp started);

}  // namespace hot_backup
