// Abandoned claims: those that this process has released, but could not remove from the storage.
//
// A node's background process outlives an outage, so other writers would wait for its claim to
// expire. A thread removes the claim as soon as the storage responds again. Thread-safe.
#pragma once

#include "sidecar/storage/lease.hpp"
#include "sidecar/storage/object_store.hpp"

#include <map>
#include <mutex>

namespace hot_backup {

class AbandonedClaims {
public:
    // The store outlives it.
    explicit AbandonedClaims(ObjectStore& store,
                             std::chrono::milliseconds retry_interval = std::chrono::seconds(5))
        : store_(store), retry_interval_(retry_interval) {}

    void add(const std::string& key);
    bool contains(const std::string& key);
    bool empty();

private:
    void remove_all();

    ObjectStore& store_;
    const std::chrono::milliseconds retry_interval_;
    std::mutex mutex_;
    std::map<std::string, std::chrono::milliseconds> expiry_;  // by key, as time_since_boot()
    std::jthread removal_;
};

}  // namespace hot_backup
