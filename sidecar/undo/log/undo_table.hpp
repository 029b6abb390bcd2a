// Undo table: the purges, deletions and discards that one node's undo log has recorded since its
// previous backup, and the times in which it could have missed one. It lists no queue to which
// nothing has happened. docs/internals/format.md, "The undo log".
#pragma once

#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/repository/format/manifest.hpp"
#include "sidecar/undo/log/discard.hpp"

namespace hot_backup {

// The removal file of UndoTable::removals[number], beside undo_table_path.
std::string undo_removal_path(std::size_t number);

// How far the clock of a quorum queue's leader may differ from that of another node.
inline constexpr std::chrono::minutes clock_tolerance{1};

struct LoggedRemoval {
    QueueName queue;
    bool is_quorum = false;
    bool is_deletion = false;
    Timestamp time = {};
    std::string log = {};        // the member's UID, or the run's number
    std::uint64_t position = 0;  // in that log
    std::uint64_t messages = 0;
    // Then `time` and `position` are those of the last discarded message.
    std::optional<Discard> discard = {};
    bool is_expiry = false;  // a deletion by the setting `expires`

    // Unique on its node.
    std::string id() const;
};

struct UndoGap {
    QueueName queue;  // empty: all queues of that type on the node
    bool is_quorum = false;
    Timestamp from = {};
    Timestamp to = {};
    std::string cause = {};
};

struct UndoTable {
    Timestamp from;            // it ends at its backup's instant
    std::string exclude = {};  // a pattern, or empty
    std::vector<LoggedRemoval> removals = {};
    std::vector<UndoGap> gaps = {};
};

std::string encode_undo_table(const UndoTable& table);
// Error failed: the bytes are not a table.
UndoTable parse_undo_table(std::string_view bytes);

void append_logged_removal(std::string& out, const LoggedRemoval& removal);
LoggedRemoval read_logged_removal(FieldReader& reader);
void append_undo_gaps(std::string& out, const std::vector<UndoGap>& gaps);
std::vector<UndoGap> read_undo_gaps(FieldReader& reader);

}  // namespace hot_backup
