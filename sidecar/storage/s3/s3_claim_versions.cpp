#include "sidecar/storage/s3/s3_claim_versions.hpp"

#include "sidecar/storage/s3/s3_reading.hpp"

namespace hot_backup {

void S3ClaimVersions::note_written(const std::string& key, std::string version) {
    const std::lock_guard lock(mutex_);
    const bool is_rewritten = versions_.erase(key) > 0;
    if (key.contains(".claims/") && !version.empty() && !is_rewritten && !is_refused_) {
        versions_[key] = std::move(version);
    }
}

bool S3ClaimVersions::remove(const std::string& key) {
    std::unique_lock lock(mutex_);
    const auto known = versions_.extract(key);
    lock.unlock();
    if (known.empty()) {
        return false;
    }
    try {
        client_.call({.purpose = "delete",
                      .method = "DELETE",
                      .key = key,
                      .query = {{"versionId", known.mapped()}},
                      .expected = 404});
    } catch (const S3Refusal&) {
        lock.lock();
        is_refused_ = true;
        return false;
    }
    // A renewal, or a write that was repeated, has left an earlier version, which is current now.
    return !find_object(client_, key);
}

}  // namespace hot_backup
