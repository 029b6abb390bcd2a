// Message counts: replaces the broker's statistics, which lag by seconds, with what the queue
// readers find in a backup.
#pragma once

#include "sidecar/definitions/queue_inventory.hpp"
#include "sidecar/repository/repository.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// Limits the bytes and time that one count_messages() call spends on queue files.
struct ReadBudget {
    std::uint64_t bytes = 0;
    std::chrono::seconds time{};
};

// Keeps a command interactive, and its downloads from object storage small.
ReadBudget default_read_budget(const Repository& repository);

// Makes the counts of `queues` exact, the smallest first. They are from list_queues() of this
// backup; of a cluster backup, the parts in these repositories are read. A queue that is damaged,
// unsupported or beyond the budget keeps its statistics and gets an `estimate_reason`. Returns
// whether it found damage. Throws only Error interrupted.
bool count_messages(const std::vector<Repository>& repositories, const std::string& backup_id,
                    std::vector<StoredQueue*> queues, const std::optional<ReadBudget>& budget);

}  // namespace hot_backup
