// S3 directory markers: the empty object NAME/ that stands for a directory.
//
// A gateway to a file system, such as `rclone serve s3`, stores that as a file NAME, below which
// nothing can be written. There the marker is NAME/.keep, and listings report it as NAME/.
#pragma once

#include "sidecar/storage/s3/s3_client.hpp"

namespace hot_backup {

// `key` ends with a slash.
void put_directory_marker(S3Client& client, const std::string& key);

void normalize_directory_markers(ObjectStore::Listing& listing);

}  // namespace hot_backup
