// Transient export: which transient index entries of a classic queue are live, and the transient
// messages that were only in its memory. docs/internals/format.md, "transient/".
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

namespace hot_backup {

// The kind of these files in a backup, and their top directory.
inline constexpr std::string_view transient_kind = "transient";

enum TransientTag : char {
    transient_end_tag,
    transient_lane_tag,
    transient_message_tag,
    transient_live_tag
};
inline constexpr std::size_t transient_header_size = 17;

std::string transient_header(TransientTag tag, std::uint64_t sequence, std::uint64_t size);

// One priority of the queue.
struct TransientLane {
    struct Message {
        std::uint64_t sequence = 0;
        std::uint64_t offset = 0;  // of its term in the export
        std::uint32_t size = 0;
    };
    std::uint64_t first = UINT64_MAX;    // transient index entries are live from this one on
    std::vector<Message> messages = {};  // by sequence number
};

std::string transient_export_path(std::string_view vhost, std::string_view name);

// Returns the lanes in delivery order. Empty if the export was interrupted: the backup then counts
// these messages as omitted. Throws Error damaged.
std::vector<TransientLane> read_transient_export(DataDirectory& data, const DataFile& file);

}  // namespace hot_backup
