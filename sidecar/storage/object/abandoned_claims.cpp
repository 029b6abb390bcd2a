#include "sidecar/storage/object/abandoned_claims.hpp"

namespace hot_backup {

void AbandonedClaims::add(const std::string& key) {
    const std::lock_guard lock(mutex_);
    expiry_[key] = time_since_boot() + lease_duration;
    if (!removal_.joinable()) {
        removal_ = repeat_in_background(retry_interval_, [this] {
            remove_all();
            return true;
        });
    }
}

bool AbandonedClaims::empty() {
    const std::lock_guard lock(mutex_);
    return expiry_.empty();
}

bool AbandonedClaims::contains(const std::string& key) {
    const std::lock_guard lock(mutex_);
    return expiry_.contains(key);
}

void AbandonedClaims::remove_all() {
    std::unique_lock lock(mutex_);
    std::erase_if(expiry_, [](const auto& claim) { return claim.second < time_since_boot(); });
    while (!expiry_.empty()) {
        const std::string key = expiry_.begin()->first;
        lock.unlock();
        store_.remove({key});
        lock.lock();
        expiry_.erase(key);
    }
}

}  // namespace hot_backup
