// Destinations of restored messages.
#pragma once

#include <string_view>

namespace hot_backup {

// Delayed messages return to their exchange, which may have the same name as a queue.
enum class Destination { queue, exchange };

// The exchange type of rabbitmq_delayed_message_exchange.
inline constexpr std::string_view delayed_exchange_type = "x-delayed-message";

}  // namespace hot_backup
