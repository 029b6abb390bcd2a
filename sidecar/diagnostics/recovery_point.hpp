// Recovery point: the time up to which a backup has everything, and the loss that follows from it.
// docs/reference/status.md, "The stated loss".
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"

#include <chrono>
#include <map>

namespace hot_backup {

// Two of one broker are compared by their IDs, which increase whatever the clock does.
struct RecoveryPoint {
    std::string id;  // empty: there is none
    Timestamp time;  // the backup's start: none of its files or queues was read earlier
    bool omits_transient = false;  // there were transient messages, which it was not to include

    explicit operator bool() const noexcept { return !id.empty(); }
};

// None if the backup lacks a member, a part, or messages that it was to include.
RecoveryPoint recovery_point_of(const Repository& repository, const BackupOrigin& origin);

RecoveryPoint newer_of(const RecoveryPoint& one, const RecoveryPoint& other);
RecoveryPoint older_of(const RecoveryPoint& one, const RecoveryPoint& other);

// From rabbit_hot_backup_clock_steps: by how many milliseconds the node's clock was set back since
// the backups from this ID on.
using ClockSteps = std::map<std::string, std::int64_t>;

// A member that has restarted does not know of earlier steps.
ClockSteps largest_steps(const ClockSteps& one, const ClockSteps& other);

// Rounded up. Nothing if the point is dated in the future, and no known step explains that.
std::optional<std::chrono::seconds> loss_since(const RecoveryPoint& point, const ClockSteps& steps);

// Like format_age(), but rounded up.
std::string format_loss(std::chrono::seconds loss);

}  // namespace hot_backup
