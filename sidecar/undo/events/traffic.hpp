// Traffic: what the counters of two backups prove about a queue in the time between them.
// docs/internals/consistency.md, "Queue counters".
#pragma once

#include "sidecar/contents/queue_flow.hpp"

namespace hot_backup {

// Subtracts without going below zero.
constexpr std::uint64_t excess_over(std::uint64_t number, std::uint64_t other) {
    return number > other ? number - other : 0;
}

struct QueueTraffic {
    struct Own {
        std::uint64_t arrived = 0;
        std::uint64_t departed = 0;
        std::uint64_t unacknowledged = 0;  // at the end; known if it had no outflow
        // Nothing was delivered, acknowledged, rejected, expired or evicted.
        bool had_no_outflow = false;
    };

    std::optional<Own> own = {};               // only of a classic queue that ran throughout
    std::optional<ChannelFlow> channels = {};  // only if all nodes counted throughout
};

struct FlowReading {
    const BackupFlow& flow;
    Timestamp time;
};

QueueTraffic traffic_between(const FlowReading& earlier, const FlowReading& later,
                             const QueueName& queue);

// Whether the classic queue on this node got a new process. False if that is unknown.
bool has_restarted(const BackupFlow& earlier, const BackupFlow& later, const QueueName& queue,
                   const std::string& node);

// At most how many messages left a classic queue other than to consumers. None: unknown.
std::optional<std::uint64_t> unexplained_departures(const QueueTraffic& traffic);

// A queue's messages in the two images.
struct VanishedBacklog {
    std::uint64_t before = 0;
    std::uint64_t vanished = 0;  // of those; at least one
    std::uint64_t after = 0;
    bool is_quorum = false;
};

// Whether a purge removed every vanished message. It removed QueueTraffic::Own::departed in all.
bool proves_purge(const QueueTraffic& traffic, const VanishedBacklog& backlog);

// Whether consumers took the backlog: what they have consumed is what has left the queue. The
// counters of a busy queue are not read at one instant, so a tenth of the backlog is tolerated.
bool shows_consumption(const QueueTraffic& traffic, const VanishedBacklog& backlog);

}  // namespace hot_backup
