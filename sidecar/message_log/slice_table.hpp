// Slice table: the logs in one node's slice of the message log, and what they lack.
// docs/internals/format.md, "message_log".
#pragma once

#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/format/slice_summary.hpp"

namespace hot_backup {

inline constexpr std::string_view message_log_kind = "message_log";
inline constexpr std::string_view slice_table_path = "message_log/table";
// With its UID, this names a quorum queue that was deleted before its name was recorded.
inline constexpr std::string_view unknown_vhost = "?";

// The file with the entries of SliceTable::logs[number].
std::string slice_log_path(std::size_t number);

// Consecutive entries of one term.
struct SliceBlock {
    static constexpr std::uint64_t max_entries = 1024;

    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::uint64_t term = 0;
    std::uint64_t offset = 0;
};

// The Raft entries of a quorum queue's member, or the messages of one run of a classic queue's tap.
struct SlicedLog {
    std::string id;  // the member's UID, or the run's number
    QueueName queue;
    bool is_quorum = false;
    bool is_open = false;         // it continues after this slice
    bool continues = false;       // a member without a hole between the previous slice and this one
    bool rejects = false;         // a run that also has the messages which its queue rejected
    std::uint64_t members = 0;    // member count of an open quorum queue
    std::uint64_t committed = 0;  // an index that the member had reached
    // Each is 0 if it is unknown.
    Timestamp opened = {};    // of a member, the time of entry 1
    Timestamp empty_at = {};  // after the run's last message
    Timestamp first_message = {};
    Timestamp last_message = {};
    std::string config = {};              // as in RaLog; only with entry 1
    std::vector<SliceBlock> blocks = {};  // ascending
    // A run's encoded inventories. Version 1.1.0 took none.
    bool has_inventories = false;
    std::string backlog = {};  // the last one before the end of the slice, or empty
    std::vector<std::string> removals = {};

    void note_message(Timestamp time);
};

struct SliceTable {
    std::vector<SlicedLog> logs;
    std::vector<LogGap> gaps;  // of classic queues; those of quorum queues follow from the indexes
    std::vector<std::string> restorers;  // the processes of restores and imports, as external terms
};

std::string encode_slice_table(const SliceTable& table);
// Error failed: the bytes are not a table.
SliceTable parse_slice_table(std::string_view bytes);

// Microseconds since 1970, in eight bytes.
void append_log_time(std::string& out, Timestamp time);
Timestamp read_log_time(FieldReader& reader);
void append_queue_name(std::string& out, const QueueName& queue);
QueueName read_queue_name(FieldReader& reader);
void append_log_gaps(std::string& out, const std::vector<LogGap>& gaps);
std::vector<LogGap> read_log_gaps(FieldReader& reader);

// The time of a Raft entry, which is in milliseconds, and the reverse.
Timestamp from_raft_time(std::int64_t time);
std::int64_t to_raft_time(Timestamp time);

}  // namespace hot_backup
