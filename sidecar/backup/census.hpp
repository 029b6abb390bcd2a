// Census: the message counts that queues report. docs/internals/protocol.md, `census_stream`.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <map>

namespace hot_backup {

struct OwnCount {
    std::uint64_t process = 0;   // two counts are comparable only if this is equal
    std::uint64_t arrivals = 0;  // grows by at least one with each new message
    std::uint64_t persistent = 0;
    std::uint64_t transient = 0;
    // Identifies a process that has exported transient messages. Unlike `process`, it never
    // repeats.
    std::optional<std::uint64_t> run = {};
};

// None if the plugin's item has no count.
std::optional<OwnCount> own_count_of(const MapFields& item);

// How many persistent and transient messages of `before` were certainly still there at `after`.
OwnCount held_throughout(const OwnCount& before, const OwnCount& after);

struct Census {
    struct Queue {
        bool classic = false;
        bool responded = true;  // and so did its shared stores
        std::optional<OwnCount> count = {};
        bool dead_letters = true;  // it may send them, at most once
    };
    std::map<QueueName, Queue> queues;  // without those that are down, or hibernating and empty
    std::uint64_t dead_lettered = 0;    // since the node started
};

enum class CensusMode { count, flush };

Census take_census(Broker& broker, CensusMode mode, std::chrono::milliseconds timeout);

}  // namespace hot_backup
