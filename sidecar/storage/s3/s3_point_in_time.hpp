// A bucket with versions, as it was at an earlier time.
//
// Object lock keeps versions, not names: whoever has the keys can still hide a locked object behind
// a newer version or a delete marker. This is the way back to it.
#pragma once

#include "sidecar/storage/s3/s3_store.hpp"

namespace hot_backup {

// As of `place.as_of`. Lists all versions at once. Whatever would change it is Error failed.
std::unique_ptr<ObjectStore> open_store_at_time(const S3Place& place);

}  // namespace hot_backup
