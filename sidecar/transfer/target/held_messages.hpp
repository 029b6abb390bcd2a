// Held messages: takes messages from a live queue, and acknowledges them later. When the session
// ends, the queue gets the others back. docs/internals/protocol.md, "Standby".
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <cstdint>
#include <vector>

namespace hot_backup {

// The priority of a message that has none.
inline constexpr unsigned no_priority = 256;

struct TakenMessage {
    std::uint64_t id = 0;
    unsigned priority = no_priority;
    std::uint64_t received = 0;  // 0: not recorded
};

// A follower has the standby's lock. A restore locks the queue.
enum class MessageHolder { follower, restore };

// `held` is how many of the queue's messages the session holds already.
std::vector<TakenMessage> take_messages(Broker& target, MessageHolder holder,
                                        const QueueName& queue, std::uint64_t count,
                                        std::uint64_t held);
void acknowledge_messages(Broker& target, MessageHolder holder, const QueueName& queue,
                          const std::vector<std::uint64_t>& ids);

}  // namespace hot_backup
