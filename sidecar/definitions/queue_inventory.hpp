// The queues that a backup holds, by vhost, with their messages: for `show`.
//
// Like definitions, it leaves out exclusive and non-durable queues: they and their messages end
// with their connection or their node, so no backup restores them.
#pragma once

#include "sidecar/definitions/queue_statistics.hpp"
#include "sidecar/definitions/shortfall.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct StoredQueue {
    AnyQueueType type;
    std::optional<unsigned> version;  // of a classic queue's files, where that is certain
    QueueStatistics statistics;       // with its names
    // Whether the counts and offsets in `statistics` were replaced with those of the queue's files
    // (contents/message_counts.hpp). Otherwise they are estimates.
    bool exact = false;
    std::string estimate_reason = {};
    // What remains an estimate although the number of messages is exact.
    bool unacknowledged_estimated = false;    // the files do not say how many of them were held
    bool bytes_estimated = false;             // the broker measured another number of messages
    std::optional<Shortfall> shortfall = {};  // known only if `exact`
};

// The number of messages in a queue, if known. A stream's is estimated from its offsets.
std::optional<std::uint64_t> messages_of(const StoredQueue& queue);

struct StoredVhost {
    std::string name;
    std::vector<StoredQueue> queues;  // by name
};

// By name; names are as replace_invalid_utf8() makes them. `statistics` may know queues that the
// snapshot does not have, and the other way round. Memory: all queues. Throws Error as
// Snapshot::for_each() and records.hpp do.
std::vector<StoredVhost> list_queues(Snapshot& snapshot, std::string_view rabbitmq_version,
                                     std::vector<QueueStatistics> statistics);

}  // namespace hot_backup
