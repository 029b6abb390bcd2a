// Quorum queue rebuild: writes a new log that only enqueues the messages that may still be queued.
//
// The old log is replayed up to its first missing entry. After that, a delivery ID may refer to a
// different message, so acknowledgements are ignored and every message is kept.
#pragma once

#include "sidecar/rabbitmq/salvage/ra_remains.hpp"

namespace hot_backup {

struct QuorumBacklog {
    std::vector<std::uint64_t> indexes;  // of readable entries, in the order of delivery
    QueueLoss loss;
    std::int64_t machine_version = 0;
    std::int64_t last_time = 0;
    std::string settings;        // an external term for `update_config`; may be empty
    bool lacks_message = false;  // the log entry of a remaining message is missing
};

QuorumBacklog recover_backlog(const RaRemains& remains, const RaServerRemains& server);

// Replaces the server's directory by that of `uid`. Returns the last index.
std::uint64_t write_quorum_queue(RepairedDirectory& data, const RaRemains& remains,
                                 const RaServerRemains& server, const std::string& uid,
                                 const QueueName& queue, const QuorumBacklog& backlog);

}  // namespace hot_backup
