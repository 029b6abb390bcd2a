// S3 reads: fetches objects and listings, from a bucket's current or earlier state.
#pragma once

#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/xml.hpp"

namespace hot_backup {

// As ObjectStore::read(). Without a version: the newest.
std::size_t read_object(S3Client& client, const std::string& key, std::uint64_t offset,
                        std::span<char> buffer, const std::string& version = {});

// A key that is written so on this page of a list.
std::string listed_key(const XmlElement& page, std::string text);
StoredObject listed_object(std::string key, const XmlElement& entry);

}  // namespace hot_backup
