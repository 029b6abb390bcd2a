// Destination lease: keeps the lock of a destination in object storage from one append to the next.
// docs/internals/format.md, "Standing claims".
//
// While it is kept, nobody else changes the destination. So the next append need not lock it, read
// its keys, or look for its last copy. A writer that asks gets the lock after the next append.
#pragma once

#include "sidecar/repository/copy/append_copy.hpp"
#include "sidecar/storage/lease.hpp"

#include <mutex>

namespace hot_backup {

struct LeasedAppend {
    Path destination;
    // The members of a cluster hold the lease together. No other broker may have this name.
    std::string group;
    std::string parent;
    std::vector<std::string> ids;
    // These are called only without a lease. The repository's storage must live as long as it does.
    std::function<std::shared_ptr<const Repository>()> open;
    std::function<std::unique_ptr<Lock>(const Repository&, const LockShare&)> lock;
};

// Several threads may share it.
class DestinationLease {
public:
    using Clock = std::function<std::chrono::milliseconds()>;

    explicit DestinationLease(Clock clock = time_since_boot) : clock_(std::move(clock)) {}

    // As append_copy(). Only a success keeps the lease.
    bool append(const Repository& source, const LeasedAppend& request);
    bool is_kept() const;
    void release();
    // Only an append notices that the lease is wanted, so it must end when the appends do.
    void release_if_idle();

private:
    struct Held {
        Path destination;
        std::string group;
        std::shared_ptr<const Repository> target;
        std::shared_ptr<const Lock> lock = {};
        AppendMemory memory = {};
    };

    void begin_rest();

    const Clock clock_;
    mutable std::mutex mutex_;
    std::unique_ptr<Held> held_;
    std::chrono::milliseconds used_at_{0};
    // After yielding, each append releases the lock for a while, so that the other writer gets it.
    std::chrono::milliseconds rest_{0};
    std::chrono::milliseconds rested_at_{0};
};

}  // namespace hot_backup
