// Drop limits: the settings by which a queue drops messages that it has confirmed.
#pragma once

#include <cstdint>
#include <optional>

namespace hot_backup {

struct DropLimits {
    // Both are unset if a full queue rejects messages instead.
    std::optional<std::uint64_t> max_length = {};
    std::optional<std::uint64_t> max_length_bytes = {};
    std::optional<std::uint64_t> message_ttl = {};  // milliseconds
    bool retention = false;                         // of a stream
    bool dead_letters = false;                      // dropped messages go to an exchange

    bool operator==(const DropLimits&) const = default;
};

}  // namespace hot_backup
