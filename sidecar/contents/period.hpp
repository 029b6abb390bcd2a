// Period: the backups of one broker that --since and --until stand for.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct Period {
    std::optional<Timestamp> since = {};  // both included; none: no limit
    std::optional<Timestamp> until = {};
    std::vector<std::string> backups = {};  // those with an instant in it, oldest first
    // Those after it, oldest first. A stream may still have messages of the period there.
    std::vector<std::string> later = {};

    std::vector<std::string> all_backups() const {
        auto ids = backups;
        ids.insert(ids.end(), later.begin(), later.end());
        return ids;
    }
};

}  // namespace hot_backup
