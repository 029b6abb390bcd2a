// Ra's `config` file: a term as text, as io:format("~p.") writes it, in Latin-1.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

inline constexpr std::uint64_t longest_ra_config = std::uint64_t{1} << 20;

// Returns the term in the external format. Throws UnsupportedQueue if the text is invalid.
std::string parse_ra_config(std::string_view text);
// The queue that a parsed config names. Nothing if the server is not a quorum queue.
std::optional<QueueName> queue_of_ra_config(std::string_view config);

}  // namespace hot_backup
