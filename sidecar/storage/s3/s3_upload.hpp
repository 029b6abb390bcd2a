// S3 writes: puts an object at once or as a multipart upload, and deletes it.
#pragma once

#include "sidecar/storage/object_store.hpp"
#include "sidecar/storage/s3/s3_client.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace hot_backup {

class S3Upload : public Upload {
public:
    S3Upload(S3Client& client, std::string key);
    ~S3Upload() override;

    void put_part(std::size_t index, std::string_view bytes) override;
    void complete() override;

private:
    void send(S3Request request, const std::function<void(const S3Request&)>& call);
    // Whether the object exists and matches this upload.
    bool is_complete();

    S3Client& client_;
    const std::string key_;
    std::string id_;
    std::optional<StoreTime> begun_;
    std::atomic<bool> repeats_encryption_{false};
    std::mutex mutex_;  // guards the next two members
    std::vector<std::string> tags_;
    std::uint64_t size_ = 0;
    bool is_open_ = true;
};

// Aborts a multipart upload. An unknown upload is ignored.
void abort_upload(S3Client& client, const std::string& key, const std::string& id,
                  std::chrono::milliseconds patience);

// As ObjectStore::put(), with additional headers. Returns the version's ID, or an empty one if the
// bucket has no versioning.
std::string put_object(S3Client& client, const std::string& key, std::string_view bytes,
                       std::map<std::string, std::string> headers = {});
// Deletes the object. A missing object is ignored.
void delete_object(S3Client& client, const std::string& key);

}  // namespace hot_backup
