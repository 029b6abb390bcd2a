// The state of a live broker's queues, which follows a client's operations asynchronously.
#pragma once

#include "tests/harness/broker.hpp"

#include <cstddef>
#include <optional>
#include <string>

namespace harness {

// Erlang expressions for Broker::eval() that bind the queue to Q. They end with a comma.
std::string lookup_queue(const std::string& vhost, const std::string& queue);

// Ready and unacknowledged messages in a classic or quorum queue. Nothing while a quorum queue has
// no leader.
std::optional<std::size_t> depth_of(const Broker& broker, const std::string& queue,
                                    const std::string& vhost = "/");
// AMQP does not confirm acknowledgements, so this is how a test knows that they were processed.
void await_depth(const Broker& broker, const std::string& queue, std::size_t messages);

// A consumer needs the stream's replica on its node. The coordinator starts that after the writer,
// and a majority confirms messages without it.
void await_stream_replica(const Broker& broker, const std::string& vhost,
                          const std::string& stream);

}  // namespace harness
