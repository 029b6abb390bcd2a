// Key comparison: which messages a queue has kept between two backups, by QueueContents::key().
//
// A restart or a new declaration may reuse keys. So samples of the common keys are returned, and
// these prove nothing unless their messages are equal.
#pragma once

#include "sidecar/contents/backup_queues.hpp"

#include <utility>
#include <vector>

namespace hot_backup {

struct KeyedPosition {
    std::uint64_t key = 0;
    std::uint64_t position = 0;  // in the backup's queue

    auto operator<=>(const KeyedPosition&) const = default;
};

using KeyOrder = std::vector<KeyedPosition>;  // ascending

KeyOrder key_order_of(const BackupQueue& queue);

enum class KeySampling {
    ends,  // the first and the last common key of each priority
    all,
};

struct KeyDifference {
    std::vector<bool> removed;                 // for each of the old messages, in key order
    std::vector<std::uint64_t> appended = {};  // positions in the new backup
    // Positions in the old and the new backup.
    std::vector<std::pair<std::uint64_t, std::uint64_t>> samples = {};
    bool has_insertion = false;  // a new message belongs before one that is kept
};

KeyDifference compare_keys(const KeyOrder& before, const KeyOrder& after,
                           KeySampling sampling = KeySampling::ends);

}  // namespace hot_backup
