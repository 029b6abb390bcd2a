// Message route: changes a message's exchange and routing key.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"

namespace hot_backup {

// Also changes the stored form.
void set_message_route(Message& message, std::string exchange, std::string routing_key);

}  // namespace hot_backup
