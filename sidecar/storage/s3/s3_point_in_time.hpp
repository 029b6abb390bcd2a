// S3 point-in-time view: reads a versioned bucket as it was at an earlier time.
//
// Object lock protects versions, not names: anyone with the access keys can still hide a locked
// object behind a newer version or a delete marker. This view recovers it.
#pragma once

#include "sidecar/storage/s3/s3_store.hpp"

namespace hot_backup {

// Opens a read-only view at `place.as_of`. Lists all versions at once. Writes throw Error failed.
std::unique_ptr<ObjectStore> open_store_at_time(const S3Place& place);

}  // namespace hot_backup
