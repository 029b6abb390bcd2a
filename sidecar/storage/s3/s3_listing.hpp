// S3 listings: all objects, versions or unfinished uploads below a prefix, page by page.
//
// Garbage collection deletes what a listing does not name. So a listing is complete or an Error:
// each page must be the right document, with well-formed entries, and the last must say that it is.
// Keys and prefixes are relative to S3Place::prefix.
#pragma once

#include "sidecar/storage/s3/s3_client.hpp"

#include <vector>

namespace hot_backup {

// As ObjectStore::list().
ObjectStore::Listing list_objects(S3Client& client, const std::string& prefix,
                                  std::string_view delimiter);

struct ObjectVersion {
    StoredObject object;
    std::string id;
    bool is_delete_marker = false;
};
// Lists the versions of all objects, newest first for each key.
void list_versions(S3Client& client, const std::function<void(const ObjectVersion&)>& consume);

struct UnfinishedUpload {
    std::string key;
    std::string id;
};
std::vector<UnfinishedUpload> list_uploads(S3Client& client, const std::string& prefix);

}  // namespace hot_backup
