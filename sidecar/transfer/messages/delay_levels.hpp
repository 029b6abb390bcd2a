// Delay levels: the 28 queues by which NServiceBus and Celery delay a message. Its routing key
// begins with the delay in binary seconds, one word for each bit, and level N holds it for 2^N
// seconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace hot_backup {

inline constexpr std::size_t delay_levels = 28;

// `ttl` is in milliseconds.
bool is_delay_level_ttl(std::uint64_t ttl);

// Returns the key with which the lower levels make up for the time that a message is `overdue` in
// the level with this `ttl`. Both are in milliseconds. None: that is no such key or level.
std::optional<std::string> shorten_delay_key(std::string key, std::uint64_t ttl,
                                             std::uint64_t overdue);

}  // namespace hot_backup
