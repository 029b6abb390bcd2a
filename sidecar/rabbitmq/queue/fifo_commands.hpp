// The commands in a quorum queue's log, applied as RabbitMQ's state machine applies them.
#pragma once

#include "sidecar/rabbitmq/queue/fifo_terms.hpp"

namespace hot_backup::fifo {

// Throws UnsupportedQueue for an unknown command or version, and where the log contradicts the
// state; Error for a term of an unknown shape.
void apply_entry(State& state, std::uint64_t index, TermView entry);

// The stored message in an entry that enqueued one.
TermView message_in(TermView entry);

}  // namespace hot_backup::fifo
