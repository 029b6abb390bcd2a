// Store lock: mutual exclusion on object storage, which has no locks. docs/internals/format.md,
// "Locks in object storage".
//
// Each contender puts its own object beside those of the others, then lists them. A listing
// includes all earlier writes, so the second of two contenders sees the first: both may give up,
// but both never hold the lock. Contenders with the same token ignore each other, and so share it.
//
// The lock is a lease, which a thread renews. It is stale if it has expired by the storage's clock,
// if it was released, or if its process ran on this machine and has ended. The holder detects a
// failed renewal by its own clock, and a pause of its machine by the storage's. A lost lease is
// never regained.
//
// A standing claim is kept between the rounds of a schedule. It expires sooner than others, because
// a crash almost always leaves it behind. A contender that loses to one leaves its own claim behind
// as released: the holder takes that as a request to yield.
#pragma once

#include "sidecar/storage/object/abandoned_claims.hpp"

#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace hot_backup {

struct StoreLockTimes {
    std::chrono::milliseconds renewed_every = lease_renewal_interval;
    // How long the lock counts as held after a renewal. A request started in that time is retried
    // for up to five minutes, and must end before another process takes the lock.
    std::chrono::milliseconds held_for = std::chrono::minutes(4);
    std::chrono::milliseconds dead_after = lease_duration;
    // The age up to which a claim's owner may still be contending for the lock.
    std::chrono::milliseconds undecided_for = std::chrono::seconds(1);
    std::function<std::chrono::milliseconds()> clock = time_since_boot;
};

// The token for the standing claims of a group of writers, which only add files.
std::string standing_token(std::string_view group);
// By the claim's key or path.
bool is_standing_claim(std::string_view key);

// What an attempt to lock has learned from the claims of others.
struct RivalClaims {
    std::string holder;       // from the first live claim; empty if it names none
    bool found_dead = false;  // a process has died with the lock
};

class StoreLock {
public:
    // Acquires the lock whose claims share `prefix`. Returns null if another process holds it. One
    // of several simultaneous contenders wins. `holder` is stored in the claim for later
    // contenders. `abandoned` must outlive the lock, and takes over a claim that cannot be removed.
    // Without a `token`, the lock is exclusive.
    static std::unique_ptr<StoreLock> make(ObjectStore& store, const std::string& prefix,
                                           const StoreLockTimes& times,
                                           std::string_view holder = {},
                                           RivalClaims* rivals = nullptr,
                                           AbandonedClaims* abandoned = nullptr,
                                           std::string_view token = {});
    // Removes the claim, if the storage is reachable.
    ~StoreLock();
    StoreLock(const StoreLock&) = delete;
    StoreLock& operator=(const StoreLock&) = delete;

    // False if the lease was not renewed in time: another process may hold the lock.
    bool is_held() const;
    // As is_held(), and proves that the claim exists and has never expired; usually one request.
    // For a standing claim, such a proof lasts half a second.
    bool confirm();
    // The same for a caller that has just learned the storage's time; usually without a request.
    bool confirm_at(StoreTime time);
    // For a standing claim: renews that proof, and learns whether another process wants the lock.
    void review();
    bool is_wanted() const;

private:
    StoreLock(ObjectStore& store, std::string prefix, std::string_view token,
              const StoreLockTimes& times, std::string_view holder, AbandonedClaims* abandoned);
    // Requests the claim's metadata. Nothing if the lock is lost.
    std::optional<StoredObject> examine();
    // The same for metadata that was requested at `asked`.
    std::optional<StoredObject> judge(std::optional<StoredObject> claim,
                                      std::chrono::milliseconds asked);
    bool confirm_by_request();
    bool is_ally(const StoredObject& claim) const;
    void put();
    bool renew();
    void release();
    bool may_have_expired(StoreTime written, StoreTime time) const;
    struct Others {
        std::string first;       // key; empty: there are none
        bool undecided = false;  // all are newer than `undecided_for`
        bool has_standing = false;
        RivalClaims claims;
    };
    // Lists the live claims that are not of allies, and removes stale ones.
    Others look();
    // Returns the claim's content; nothing if it has been released meanwhile.
    std::optional<std::string> read(const StoredObject& claim) const;

    ObjectStore& store_;
    const std::string prefix_;
    const std::string key_;
    const std::string allies_;        // the beginning of their keys, and of this claim's
    const StoreLockTimes times_;      // of ordinary claims
    const StoreLockTimes own_times_;  // of this one
    const std::string owner_;
    AbandonedClaims* const abandoned_;
    bool asks_to_yield_ = false;
    mutable std::mutex mutex_;  // guards the next four
    std::chrono::milliseconds held_until_;
    std::chrono::milliseconds proven_until_ = std::chrono::milliseconds::min();
    bool is_wanted_ = false;
    std::optional<StoreTime> written_;  // the claim's newest timestamp that was seen
    std::jthread renewal_;
};

}  // namespace hot_backup
