// Plural: a count with its noun, for messages.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// "1 queue", "2 queues".
inline std::string plural(std::uint64_t count, std::string_view one, std::string_view many) {
    return std::to_string(count).append(" ").append(count == 1 ? one : many);
}

}  // namespace hot_backup
