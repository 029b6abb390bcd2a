// Message route: reads a dead letter's origin, and changes a message's exchange and routing key.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"

namespace hot_backup {

struct DeadLetterOrigin {
    std::string queue;
    // The route by which the message had reached that queue.
    std::string exchange;
    std::string routing_key;
};

// From the most recent entry of the header x-death. None: the header is absent or malformed.
std::optional<DeadLetterOrigin> find_dead_letter_origin(const Message& message);

// Also changes the stored form.
void set_message_route(Message& message, std::string exchange, std::string routing_key);

}  // namespace hot_backup
