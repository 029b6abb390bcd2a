// What an operator can observe of a node. Nothing here asks the plugin.
#pragma once

#include "tests/harness/broker.hpp"

#include <cstdint>
#include <set>
#include <string>

namespace twin {

using Facts = std::set<std::string>;

// Alarms, members, maintenance mode, feature flags and each entry of the metadata store, without
// the values that differ between any two brokers.
Facts state_of(const harness::Broker& node);

// The kinds of alarms and crash reports in the node's log.
Facts incidents_of(const harness::Broker& node);

struct Footprint {
    std::int64_t binaries = 0;  // bytes in the VM, which include message bodies
    std::int64_t memory = 0;    // all bytes in the VM
    std::int64_t processes = 0;
    std::int64_t programs = 0;  // processes of the operating system below the VM
    std::int64_t queues = 0;
    // Bytes in RabbitMQ's own queues and write cache. They depend on its timing.
    std::int64_t messages = 0;
};

// It first collects the garbage of RabbitMQ's processes. That of the plugin's counts.
Footprint footprint_of(const harness::Broker& node);

// For the message of a failure: the processes that refer to the most bytes of binaries.
std::string largest_holders_of(const harness::Broker& node);

// Makes quorum queues release the messages that they keep in memory until a rollover.
void roll_over_write_ahead_log(const harness::Broker& node);

// The size of the files in and beside the data directory.
std::int64_t disk_use_of(const harness::Broker& node);

}  // namespace twin
