#include "sidecar/definitions/shortfall.hpp"

#include <algorithm>

namespace hot_backup {

std::optional<Shortfall> find_shortfall(const QueueStatistics& recorded, std::uint64_t messages,
                                        std::optional<std::uint64_t> transient) {
    // A surplus of one kind must not hide a shortfall of the other.
    const auto expected =
        std::max(recorded.expected.value_or(0), messages - transient.value_or(0)) +
        (transient ? std::max(recorded.expected_transient.value_or(0), *transient) : 0);
    return expected > messages ? std::optional(Shortfall{expected, messages}) : std::nullopt;
}

std::string to_text(const Shortfall& shortfall) {
    return "held at least " + std::to_string(shortfall.expected) +
           (shortfall.expected == 1 ? " message" : " messages") + ", but the backup has " +
           std::to_string(shortfall.found);
}

}  // namespace hot_backup
