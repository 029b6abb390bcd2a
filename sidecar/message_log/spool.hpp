// Spool: what a node has captured for the message log, and how much of it earlier backups have
// stored. docs/internals/protocol.md, `message_log_seal`.
#pragma once

#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <functional>
#include <map>

namespace hot_backup {

// Where the last slice ended. The node keeps it in the spool.
struct SpoolCursor {
    struct Run {
        QueueName queue;
        std::uint64_t count = 0;
        Timestamp proven = {};  // all messages up to this time are accounted for
    };

    Timestamp instant = {};
    std::string pattern = {};

    std::string wal = {};  // the link that was being written
    std::uint64_t wal_offset = 0;
    std::map<std::uint64_t, std::string> writers = {};  // the UIDs, by their numbers in that file
    std::map<std::string, std::uint64_t> indexes = {};  // each member's last index, by UID

    std::uint64_t audited_tap = 0;  // the last file whose counts were checked
    std::uint64_t stored_tap = 0;   // the last before any with messages after the instant
    std::map<std::uint64_t, Run> runs = {};
    // Gaps that end after `instant`. The next slice repeats them, since it may outlive this one.
    std::vector<LogGap> gaps = {};
};

std::string encode_cursor(const SpoolCursor& cursor);
// Nothing if the bytes are not an intact cursor.
std::optional<SpoolCursor> parse_cursor(std::string_view bytes);

struct SealedSpool {
    struct Wal {
        std::string path;
        std::string name;  // as Ra named it
    };
    struct Member {
        std::optional<QueueName> queue;  // none: it is not logged
        std::string config = {};
        bool exists = false;
        std::uint64_t committed = 0;
        std::vector<std::string> nodes = {};
    };

    std::string pattern;
    std::vector<Wal> wals;                      // oldest first
    std::map<std::string, Member> members;      // by UID
    std::map<std::uint64_t, std::string> taps;  // the paths, by number
    SpoolCursor cursor;

    // The slice ends at the backup's instant, which precedes the seal.
    Timestamp instant;
    DataFile wal_at_instant;  // Ra's name for it, and its size then
    Timestamp sealed;
    bool is_of_stopped_node = false;  // no seal has marked the runs

    // Called with the size of each record that was read. May throw.
    std::function<void(std::uint64_t bytes)> on_read = [](std::uint64_t) {};
};

// The spool contents that the node may discard once the slice is published.
struct SpoolRelease {
    std::vector<std::string> files;
    std::vector<std::string> deleted_members;
    SpoolCursor cursor;
};

}  // namespace hot_backup
