// Queue flow: the counters of a backup that show how messages entered and left its queues.
// docs/internals/format.md, "statistics/flow".
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

#include <map>

namespace hot_backup {

inline constexpr std::string_view flow_path = "statistics/flow";

// A classic queue's moving average of outgoing messages. Every way out raises it, except a purge.
struct Outflow {
    // When the decaying rate passes one a second, in Unix milliseconds. 0: the rate is zero.
    std::uint64_t time = 0;
    std::uint64_t unacknowledged = 0;  // messages, when it was read

    bool operator==(const Outflow&) const = default;
};

// What a classic queue itself counts, whichever protocol and node its clients use.
struct OwnFlow {
    std::uint64_t process = 0;  // two readings are comparable only if this is equal
    std::uint64_t arrivals = 0;
    std::uint64_t messages = 0;
    std::optional<Outflow> outflow = {};  // read after the last departure

    bool operator==(const OwnFlow&) const = default;
};

// What AMQP 0-9-1 channels count. Other protocols, dead letters and restores bypass them.
struct ChannelFlow {
    std::uint64_t published = 0;
    std::uint64_t consumed = 0;  // acknowledged, or delivered without the need for that

    bool operator==(const ChannelFlow&) const = default;
};

// A quorum queue's messages after one entry of its log, without the dead letters that it holds.
// Each later entry adds at most one.
struct QuorumDepth {
    std::uint64_t index = 0;
    std::uint64_t messages = 0;

    bool operator==(const QuorumDepth&) const = default;
};

struct NodeFlow {
    // Two readings of `channels` are comparable only if this is equal. None: they are unknown.
    std::optional<std::uint64_t> run = {};
    std::map<QueueName, ChannelFlow> channels = {};  // absent: zero
    std::map<QueueName, OwnFlow> own = {};           // absent: unknown
    std::map<QueueName, QuorumDepth> depths = {};    // absent: unknown

    bool operator==(const NodeFlow&) const = default;
};

using BackupFlow = std::map<std::string, NodeFlow>;  // by node

// Queues whose names are not UTF-8 are left out.
std::string format_flow(const NodeFlow& flow);
// Error damaged.
NodeFlow parse_flow(std::string_view content);

// A node whose file is missing or corrupt has no counters.
BackupFlow read_flow(const BackupSet& backup);

}  // namespace hot_backup
