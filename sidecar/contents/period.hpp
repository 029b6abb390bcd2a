// Period: the backups of one broker that --since and --until stand for.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// As streams and Raft logs record it: in milliseconds since 1970.
inline std::uint64_t message_time_of(Timestamp time) {
    const auto since_1970 = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
    return static_cast<std::uint64_t>(std::max<std::int64_t>(since_1970.count(), 0));
}

struct Period {
    std::optional<Timestamp> since = {};  // both included; none: no limit
    std::optional<Timestamp> until = {};
    std::vector<std::string> backups = {};  // those with an instant in it, oldest first
    // Those after it, oldest first. A stream may still have messages of the period there.
    std::vector<std::string> later = {};
    // Quorum queues are read from their logs, which also have consumed messages.
    bool consumed = false;
    // Then, the last backup before the period, if any: it shows where the logs had ended.
    std::vector<std::string> earlier = {};

    // Oldest first.
    std::vector<std::string> all_backups() const {
        auto ids = earlier;
        ids.insert(ids.end(), backups.begin(), backups.end());
        ids.insert(ids.end(), later.begin(), later.end());
        return ids;
    }
};

}  // namespace hot_backup
