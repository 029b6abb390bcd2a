// Google Cloud Storage: configures the S3 client for its XML API.
//
// docs/reference/object-storage.md lists the variables. Credentials come from the first source that
// is configured: an HMAC key, a service account file, the metadata server. No message contains a
// secret.
#pragma once

#include "sidecar/storage/s3/s3_store.hpp"

#include <string_view>

namespace hot_backup {

// Builds the configuration from a URL such as gs://BUCKET/PREFIX and the environment. Throws Error
// (usage) if either is invalid.
S3Place google_place_from_environment(std::string_view url, const StoreConfig& base = {});

}  // namespace hot_backup
