// Tap records: what the plugin writes to the spool about classic queues.
// docs/internals/protocol.md, `message_log_seal`.
//
// A run is the life of one tap in one queue process. It numbers its messages from 1.
#pragma once

#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

namespace hot_backup {

struct TapRecord {
    enum class Type { message = 1, mark, start, stop, restorer, inventory, untapped };

    Type type = Type::message;
    std::uint64_t end = 0;  // the file offset after the record
    Timestamp time = {};
    std::uint64_t run = 0;
    std::uint64_t count = 0;  // the run's message count, including this one
    // A message or an inventory as a slice stores it, or the restorer's process. Valid until the
    // next read.
    std::string_view payload = {};
    // In a mark: the tap preceded the first delivery. In a start: the node never ran untapped.
    bool is_seamless = false;

    // The remaining fields are set only in a mark.
    QueueName queue = {};
    Timestamp empty_at = {};
    Timestamp opened = {};
    bool has_ended = false;
    bool rejects = false;
    bool is_deselected = false;
};

// Nothing at the end of the file, or if the record is torn, corrupt or unknown.
std::optional<TapRecord> read_tap_record(DataDirectory& files, const DataFile& file,
                                         std::uint64_t offset);

}  // namespace hot_backup
