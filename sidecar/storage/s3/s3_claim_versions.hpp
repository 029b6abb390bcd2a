// Claim versions: deletes this process's lock claims without a trace in a bucket with versioning.
//
// A plain deletion leaves a delete marker, and every later listing of the claims must pass over
// all of those. Deleting a version needs a permission that a policy need not grant.
#pragma once

#include "sidecar/storage/s3/s3_client.hpp"

#include <map>
#include <mutex>

namespace hot_backup {

// Several threads may share it.
class S3ClaimVersions {
public:
    explicit S3ClaimVersions(S3Client& client) : client_(client) {}

    // For every object. `version` is empty without versioning.
    void note_written(const std::string& key, std::string version);
    // Returns false if the object still needs a plain deletion.
    bool remove(const std::string& key);

private:
    S3Client& client_;
    std::mutex mutex_;
    std::map<std::string, std::string> versions_;  // by key
    bool is_refused_ = false;
};

}  // namespace hot_backup
