// Message origin: where a message in a dead letter queue or a framework's error queue has failed.
#pragma once

#include "sidecar/rabbitmq/message/death_history.hpp"

namespace hot_backup {

// From x-death, or the headers of NServiceBus, MassTransit or Spring AMQP. Spring records only the
// route, so the queue may be empty.
std::optional<DeadLetterOrigin> find_message_origin(std::string_view properties);

}  // namespace hot_backup
