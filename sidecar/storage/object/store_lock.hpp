// Store lock: mutual exclusion on object storage, which has no locks. docs/internals/format.md,
// "Locks in object storage".
//
// Each contender puts its own object beside those of the others, then lists them. A listing
// includes all earlier writes, so the second of two contenders sees the first: both may give up,
// but both never hold the lock.
//
// A thread renews the lock. A lock is stale if it was not renewed for long, by the storage's clock,
// or if its process ran on this machine and has ended. The holder detects a failed renewal by its
// own clock, long before the lock becomes stale.
#pragma once

#include "sidecar/storage/object_store.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace hot_backup {

struct StoreLockTimes {
    std::chrono::milliseconds renewed_every = std::chrono::minutes(1);
    // After the last renewal. What was begun until then, a store tries for up to five minutes, and
    // it must have ended before somebody else takes the lock.
    std::chrono::milliseconds held_for = std::chrono::minutes(4);
    std::chrono::milliseconds dead_after = std::chrono::minutes(10);
    // How old a claim may be for its owner not to have decided yet.
    std::chrono::milliseconds undecided_for = std::chrono::seconds(1);
};

// What an attempt to lock has learned from the claims of others.
struct RivalClaims {
    std::string holder;       // of the first one that lives; empty if it names none
    bool found_dead = false;  // a process has died with the lock
};

class StoreLock {
public:
    // `prefix` is that of all claims to the same thing. Nothing when somebody else has it. Of some
    // who come at once, one gets it. `holder` is stored in the claim, for those who come later.
    static std::unique_ptr<StoreLock> make(ObjectStore& store, const std::string& prefix,
                                           const StoreLockTimes& times,
                                           std::string_view holder = {},
                                           RivalClaims* rivals = nullptr);
    // Takes it away, as far as the store can be reached.
    ~StoreLock();
    StoreLock(const StoreLock&) = delete;
    StoreLock& operator=(const StoreLock&) = delete;

    // False when it could not be renewed in time: somebody else may have got it.
    bool is_held() const;
    const std::string& key() const noexcept { return key_; }

private:
    using Clock = std::chrono::steady_clock;

    StoreLock(ObjectStore& store, std::string key, const StoreLockTimes& times,
              std::string_view holder);
    void put();
    void renew(const std::stop_token& stop);
    struct Others {
        std::string first;       // key; empty: there are none
        bool undecided = false;  // all of them came just now
        RivalClaims claims;
    };
    // Those that live. The dead ones are removed.
    Others look(const std::string& prefix) const;
    // Nothing when it was given back meanwhile.
    std::optional<std::string> read(const StoredObject& claim) const;

    ObjectStore& store_;
    const std::string key_;
    const StoreLockTimes times_;
    const std::string owner_;
    std::atomic<Clock::rep> held_until_;
    std::mutex mutex_;  // for the wakeup alone
    std::condition_variable_any wakeup_;
    std::jthread renewal_;
};

}  // namespace hot_backup
