#include "sidecar/transfer/messages/delay_levels.hpp"

#include <algorithm>
#include <bit>

namespace hot_backup {

bool is_delay_level_ttl(std::uint64_t ttl) {
    return ttl % 1000 == 0 && std::has_single_bit(ttl / 1000);
}

std::optional<std::string> shorten_delay_key(std::string key, std::uint64_t ttl,
                                             std::uint64_t overdue) {
    const std::uint64_t level_seconds = ttl / 1000;
    if (key.size() <= 2 * delay_levels || !is_delay_level_ttl(ttl)) {
        return std::nullopt;
    }
    std::uint64_t delay = 0;
    for (std::size_t at = 0; at < 2 * delay_levels; at += 2) {
        if ((key[at] != '0' && key[at] != '1') || key[at + 1] != '.') {
            return std::nullopt;
        }
        delay = 2 * delay + (key[at] == '1' ? 1U : 0U);
    }
    if ((delay & level_seconds) == 0) {
        return std::nullopt;
    }
    delay -= std::min(delay % level_seconds, overdue / 1000);
    for (std::size_t bit = 0; bit < delay_levels; ++bit) {
        key[2 * (delay_levels - 1 - bit)] = (delay >> bit & 1U) != 0 ? '1' : '0';
    }
    return key;
}

}  // namespace hot_backup
