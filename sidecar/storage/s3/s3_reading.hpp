// S3 reads: the content and the description of one object, in its current or an earlier version.
#pragma once

#include "sidecar/storage/s3/s3_client.hpp"

namespace hot_backup {

// As ObjectStore::find() and read(). Without a version: the newest.
std::optional<StoredObject> find_object(S3Client& client, const std::string& key,
                                        const std::string& version = {});
std::size_t read_object(S3Client& client, const std::string& key, std::uint64_t offset,
                        std::span<char> buffer, const std::string& version = {});
// The headers that find_object() reads. Nothing if the object does not exist.
std::optional<HttpAnswer> head_object(S3Client& client, const std::string& key,
                                      const std::string& version = {});

// A time in a header or a listing; nothing when the text is not one.
std::optional<StoreTime> time_in(std::string text);
// Computes StoredObject::tag. Uses size and time if the ETag is empty (gateways without hashes).
std::string object_tag(const std::string& etag, std::uint64_t size, StoreTime written);
// Whether objects of this storage class must be restored before they are read.
bool is_cold_storage(std::string_view storage_class);

}  // namespace hot_backup
