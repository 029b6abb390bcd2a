// Log holes: estimates a quorum queue's messages at an entry that follows a hole in its Raft log,
// from the entries that survive and the broker's counters.
#pragma once

#include "sidecar/contents/queue_flow.hpp"
#include "sidecar/rabbitmq/queue/fifo_state.hpp"
#include "sidecar/rabbitmq/queue/merged_log.hpp"

namespace hot_backup {

// What survives of the entries between two backups.
struct SurvivingTraffic {
    ChannelFlow flow = {};
    // Publications do not divide a hole: from RabbitMQ 4.3, those of the messages in a snapshot
    // survive within it.
    std::uint64_t holes = 0;

    void add(const MergedLog& log, std::uint64_t after_index);
};

// What the channels have counted beyond the surviving entries happened in the hole. None: there are
// several holes, or the log has traffic that the channels do not count.
std::optional<ChannelFlow> traffic_in_hole(const ChannelFlow& counted,
                                           const SurvivingTraffic& surviving);

// Advances a state that ends at a hole to just before `index`: it gets the surviving publications,
// and loses the messages that BacklogEstimate finds gone. Only its messages are meaningful.
fifo::State estimate_across_holes(fifo::State state, const MergedLog& log, std::uint64_t index,
                                  const std::optional<ChannelFlow>& in_hole);

}  // namespace hot_backup
