// Death history: reads the header x-death, to find a dead letter's origin and to undo what a retry
// loop has changed in a message.
#pragma once

#include "sidecar/rabbitmq/message/basic_properties.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// How a message first reached a queue.
struct FirstArrival {
    std::string exchange;
    std::string routing_key;
    // Opaque: where it had been dead-lettered before. It distinguishes the copies of one
    // publication that reach a shared dead letter queue from different queues.
    std::string path = {};
};

struct DeadLetterOrigin {
    std::string queue;
    // The route by which the message had reached that queue.
    std::string exchange;
    std::string routing_key;
    bool has_expired = false;
};

// From the most recent entry of the header x-death. None: the header is absent or malformed.
std::optional<DeadLetterOrigin> find_dead_letter_origin(std::string_view properties);

// How often that queue has dead-lettered the message; 0 if the properties are malformed.
std::uint64_t count_deaths_in(std::string_view queue, std::string_view properties);

// x-death, x-first-death-* or x-last-death-*.
bool is_death_header(std::string_view name);

// Removes those headers, and resets `arrival` and the expiration to what they were before one of
// `queues` dead-lettered the message. Changes nothing unless x-death has RabbitMQ's format.
void undo_deaths(const std::vector<std::string>& queues, BasicProperties& basic,
                 FirstArrival& arrival);

}  // namespace hot_backup
