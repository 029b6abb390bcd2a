// Classic queue recovery: computes what RabbitMQ's crash recovery finds in the files of version 2
// queues and their shared store. It keeps the persistent messages that are both indexed and stored.
//
// Only states that a running node can leave is accepted. Anything else throws Error damaged,
// because RabbitMQ has to decide on it.
#pragma once

#include "sidecar/rabbitmq/queue/classic_format.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace hot_backup {

// RabbitMQ's default. Other sizes are not accepted.
inline constexpr std::uint64_t index_segment_slots = 4096;

struct StoreIndexRecord {
    ClassicMessageId id = {};
    std::uint64_t offset = 0;
    std::uint64_t size = 0;  // including its length and end marker
    std::uint32_t file = 0;
    std::uint32_t references = 0;  // from index entries
};
using StoreIndexRecords = std::vector<StoreIndexRecord>;

// Appends the records of an .rdq file whose holes are closed.
void add_shared_records(std::uint32_t file, std::string_view content, StoreIndexRecords& records);
// Sorts by ID, and keeps only the newest copy of each message.
void sort_shared_records(StoreIndexRecords& records);

struct RecoveredSegment {
    std::uint32_t number = 0;
    std::uint64_t messages = 0;
    std::uint64_t body_bytes = 0;
    std::uint64_t incomplete = 0;  // persistent entries without a stored message
    // The slots of incomplete entries and of transient messages.
    std::vector<std::uint16_t> dropped_slots = {};
};

// `index` and `store` are the contents of NUMBER.qi and NUMBER.qs; a missing store is empty. Adds
// the segment's references to `shared`, which is sorted.
RecoveredSegment recover_segment(std::uint32_t number, std::string_view index,
                                 std::string_view store, StoreIndexRecords& shared);

}  // namespace hot_backup
