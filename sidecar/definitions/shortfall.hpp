// Shortfall: a backup has fewer messages of a queue than the queue itself counted.
// docs/internals/consistency.md, "Independent counts".
#pragma once

#include "sidecar/definitions/queue_statistics.hpp"

namespace hot_backup {

struct Shortfall {
    std::uint64_t expected = 0;  // a lower bound
    std::uint64_t found = 0;
};

// `messages` is the number found, including `transient` transient ones. If `transient` is unset,
// the count came from a booted broker, and no transient messages are expected.
std::optional<Shortfall> find_shortfall(const QueueStatistics& recorded, std::uint64_t messages,
                                        std::optional<std::uint64_t> transient);

// Follows the queue's name: "held at least 10 messages, but the backup has 7".
std::string to_text(const Shortfall& shortfall);

}  // namespace hot_backup
