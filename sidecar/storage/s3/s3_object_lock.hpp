// S3 Object Lock: sets retentions in compliance mode and reads each one back.
//
// A store that does not know `?retention` takes that request for new content of the object. So
// before the first real object gets a retention, both ways to set one are tried on a probe object:
// docs/internals/format.md, "Object lock".
//
// Thread-safe.
#pragma once

#include "sidecar/storage/s3/s3_client.hpp"

namespace hot_backup {

class S3ObjectLock {
public:
    explicit S3ObjectLock(S3Client& client) : client_(client) {}

    // Implement ObjectStore::retain() and put_retained().
    void retain(const std::string& key, StoreTime until);
    void put_retained(const std::string& key, std::string_view bytes, StoreTime until);

private:
    void probe_once(std::chrono::sys_seconds until);

    S3Client& client_;
    std::mutex mutex_;
    bool is_supported_ = false;  // under mutex_
};

}  // namespace hot_backup
