// Message route: changes where a message goes and when, in its stored form too.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"

namespace hot_backup {

void set_message_route(Message& message, std::string exchange, std::string routing_key);

// In milliseconds. None: it never expires.
void set_message_ttl(Message& message, std::optional<std::uint64_t> ttl);

// Does what `queue` does to an expired message before it routes it. A repeated death in that queue
// is not counted.
void record_expiry(Message& message, const std::string& queue);

// The message's own TTL, in milliseconds.
std::optional<std::uint64_t> ttl_of_message(const Message& message);

// The temporary exchange through which a restore over AMQP keeps the routing keys for a queue.
std::string restore_exchange_of(const std::string& queue);

}  // namespace hot_backup
