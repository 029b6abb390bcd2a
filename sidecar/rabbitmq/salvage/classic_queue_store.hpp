// Queue store scan: finds the records of a .qs file without its index.
#pragma once

#include "sidecar/rabbitmq/queue/classic_format.hpp"

#include <vector>

namespace hot_backup::classic_salvage {

struct QueueRecord {
    std::uint64_t offset = 0;
    std::uint32_t size = 0;  // without the header
    std::uint64_t end() const { return offset + queue_store_header + size; }
};

struct QueueRecords {
    std::vector<QueueRecord> records;
    bool has_garbage = false;  // bytes that are neither a record nor zeros
};

// Whether the file content `store` has an intact message at `record`.
bool has_queue_record(std::string_view store, QueueRecord record);

// Reads past damage, in linear time.
QueueRecords scan_queue_store(std::string_view store);

}  // namespace hot_backup::classic_salvage
