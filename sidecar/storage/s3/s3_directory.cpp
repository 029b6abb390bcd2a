#include "sidecar/storage/s3/s3_directory.hpp"

#include "sidecar/storage/s3/s3_listing.hpp"
#include "sidecar/storage/s3/s3_upload.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

const std::string marker_file = ".keep";

}  // namespace

void put_directory_marker(S3Client& client, const std::string& key) {
    put_object(client, key, {});
    const std::string name = key.substr(0, key.size() - 1);
    const bool became_file = std::ranges::any_of(
        list_objects(client, name, "/").objects,
        [&name](const StoredObject& object) { return object.key == name && object.size == 0; });
    if (became_file) {
        delete_object(client, name);
        put_object(client, key + marker_file, {});
    }
}

void normalize_directory_markers(ObjectStore::Listing& listing) {
    for (StoredObject& object : listing.objects) {
        if (object.size == 0 && object.key.ends_with('/' + marker_file)) {
            object.key.resize(object.key.size() - marker_file.size());
        }
    }
    std::ranges::sort(listing.objects, {}, &StoredObject::key);
}

}  // namespace hot_backup
