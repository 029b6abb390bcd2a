// Message estimate: how many messages a backup holds, without reading its queues.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace hot_backup {

// `summary`: of a node or of a cluster. The broker's statistics also count the transient messages
// that the backup omits, and may be older than that number.
std::optional<std::uint64_t> estimate_messages(const auto& summary) {
    if (!summary.messages) {
        return std::nullopt;
    }
    const std::uint64_t held = summary.messages->ready + summary.messages->unacknowledged;
    return held - std::min(held, summary.coverage ? summary.coverage->transient_omitted : 0);
}

}  // namespace hot_backup
