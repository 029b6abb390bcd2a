// Stream outcome: what a restore kept of the offsets and the tracking of a stream.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct StreamOutcome {
    // The range of a message's new offset minus that in the backup.
    std::optional<std::int64_t> min_shift = {};
    std::optional<std::int64_t> max_shift = {};
    std::uint64_t offsets = 0;    // stored offsets of consumers that were restored
    std::uint64_t sequences = 0;  // publisher sequences that were restored
    std::vector<std::string> warnings = {};
};

}  // namespace hot_backup
