// The comparison of two backups, for `diff`: their definitions, and their queues' message counts.
#pragma once

#include "sidecar/definitions/difference.hpp"
#include "sidecar/definitions/queue_inventory.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// In order of kind, vhost and name; `expected` is from `before`. Secrets are masked.
std::vector<Difference> diff_definitions(Snapshot& before, Snapshot& after,
                                         const std::string& rabbitmq_version);

// A queue in both backups, or in one of them.
struct QueuePair {
    std::optional<StoredQueue> before;
    std::optional<StoredQueue> after;

    const StoredQueue& known() const { return after ? *after : before.value(); }
    // The absolute difference between the two message counts.
    std::uint64_t distance() const;
};

// The queues that were added or removed, or whose counts differ, by vhost and name.
std::vector<QueuePair> diff_queues(std::vector<StoredVhost> before, std::vector<StoredVhost> after);

}  // namespace hot_backup
