// S3 upload: sends an object as a multipart upload.
#pragma once

#include "sidecar/storage/s3/object_store.hpp"
#include "sidecar/storage/s3/s3_client.hpp"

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
    // Whether the object is there as this upload makes it.
    bool is_complete();

    S3Client& client_;
    const std::string key_;
    std::string id_;
    StoreTime begun_{};
    std::mutex mutex_;  // of the next two
    std::vector<std::string> tags_;
    std::uint64_t size_ = 0;
    bool is_open_ = true;
};

// Ends an upload that was begun. Nothing happens when the store does not know it.
void abort_upload(S3Client& client, const std::string& key, const std::string& id,
                  std::chrono::milliseconds patience);

// An object as the answer to HEAD describes it; nothing when there is none.
std::optional<StoredObject> find_object(S3Client& client, const std::string& key);

// A tag without its quotes, which some stores leave out here or there.
std::string tag_in(std::string text);

// The digest of what is written, where the place may want it.
std::map<std::string, std::string> headers_of_content(const S3Place& place, std::string_view bytes);

}  // namespace hot_backup
