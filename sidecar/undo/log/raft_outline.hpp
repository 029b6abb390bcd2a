// Raft outline: where the logs of a node's quorum queues have entries that may remove messages.
// Each backup continues the outline of its parent, so any two of them describe the time between
// them. docs/internals/format.md, "wal_index/outline".
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <functional>
#include <map>

namespace hot_backup {

inline constexpr std::string_view raft_outline_path = "wal_index/outline";

// All numbers but `term` and `limits` are Raft indexes.
struct MemberOutline {
    // The last entry that was examined.
    std::uint64_t term = 0;
    std::uint64_t last = 0;
    bool has_unexamined_end = false;
    // This backup has every entry after this one.
    std::uint64_t complete_after = 0;
    // No later entry is a purge, a deletion or a change of limits, or was replaced or not examined.
    std::uint64_t last_notable = 0;
    std::uint64_t last_expiry = 0;  // of a timer for messages
    // The entries that may return a message. After `counted_after`, they are all listed, and
    // nothing else changes a delivery count or limit.
    std::vector<std::uint64_t> returns = {};
    std::uint64_t counted_after = 0;
    // The last hole, which no backup of this member fills.
    std::uint64_t hole_end = 0;
    std::uint64_t return_before_hole = 0;
    // A digest of the limits after the last entry, which each new leader logs again. 0: unknown.
    std::uint64_t limits = 0;
    // As in QuorumWindow, for any change that was examined.
    Timestamp watched_until = {};
    // Backups may have older changes that were not examined.
    Timestamp examined_since = {};

    std::uint64_t last_return() const { return returns.empty() ? 0 : returns.back(); }
};

struct RaftOutline {
    // Where the next backup continues.
    struct Position {
        std::string log = {};  // the path of a write-ahead log
        std::uint64_t last_record = 0;
        std::uint64_t end = 0;
        std::string anchor = {};                            // wal_anchor() of that record
        std::map<std::uint64_t, std::string> writers = {};  // their UIDs
    };

    Timestamp origin = {};  // two outlines are comparable only if this is equal
    std::string timeline = {};
    bool is_complete = false;  // it reaches the end of the backup's write-ahead logs
    Position position = {};
    std::map<std::string, MemberOutline> members = {};  // by UID
};

std::string encode_raft_outline(const RaftOutline& outline);
// Nothing: the bytes are not an outline.
std::optional<RaftOutline> parse_raft_outline(std::string_view bytes);

struct OutlineRequest {
    DataDirectory& image;
    std::string node;
    std::string timeline;
    Timestamp instant;
    // Whether the backup of the earlier outline has this segment with the same content.
    std::function<bool(const DataFile&)> is_unchanged;
    // Gets the number of bytes that were examined, for segments and write-ahead logs separately.
    std::function<bool(std::uint64_t)> goes_on;
};

// Reads only the entries that are new since `earlier`, if the image continues that. Throws Error if
// a write-ahead log is unreadable.
RaftOutline build_raft_outline(const OutlineRequest& request, std::optional<RaftOutline> earlier);

}  // namespace hot_backup
