// How a quorum queue reacts when clients end, lose their connection or time out.
#pragma once

#include "sidecar/rabbitmq/queue/fifo_state.hpp"

namespace hot_backup::fifo {

enum class Removal { cancel, remove, down };
void remove_consumer(State& state, const ConsumerKey& key, Removal how);

void process_down(State& state, const Pid& pid);
void connection_lost(State& state, const Pid& pid);
void node_up(State& state, const std::string& node);
void node_purged(State& state, const std::string& node);

// The timers of version 8.
void grace_period_over(State& state, const ConsumerKey& key);
void time_out_deliveries(State& state);

}  // namespace hot_backup::fifo
