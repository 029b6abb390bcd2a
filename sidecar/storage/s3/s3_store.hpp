// S3 store: implements ObjectStore for S3-compatible storage: AWS, Ceph, MinIO, SeaweedFS and
// others.
//
// Credentials are searched as other tools do (credentials.hpp). No message contains a secret.
#pragma once

#include "sidecar/storage/http/bearer_token.hpp"
#include "sidecar/storage/object_store.hpp"
#include "sidecar/storage/s3/aws_endpoints.hpp"
#include "sidecar/storage/s3/signature.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace hot_backup {

// Where another provider's API differs from S3.
struct S3Dialect {
    const char* scheme = "s3://";
    const char* request_id = "x-amz-request-id";  // a header in each of the store's own answers
    const char* ca_variable = "AWS_CA_BUNDLE";
    const char* access_hint = nullptr;  // for 401 and 403, in the place of the hints about AWS
    bool removes_together = true;
    bool encodes_listings = true;
    bool has_object_lock = true;
    // At most one of these may be set. It replaces the search for AWS credentials.
    std::function<AccessKey()> key;
    TokenSource token_source;
};

struct S3Place {
    S3Dialect dialect;
    StoreConfig config = {};
    std::string bucket;
    std::string prefix;    // prepended to all keys; empty or ends with a slash
    std::string endpoint;  // such as https://s3.example.com:9000; empty: AWS's own for the region
    std::string region = "us-east-1";
    bool path_style = false;  // the bucket is in the path, not in the name of the host
    std::string ca_file;      // empty: the system trust store
    EndpointVariant variant;  // of AWS's own endpoint

    // Sent with each new object, unless empty; the storage class only with large packs.
    std::string sse;
    std::string kms_key_id;
    std::string storage_class;

    // The object lock retention period for backups; 0 disables it.
    std::chrono::days lock{0};
    // If set, the versioned bucket is opened read-only as of this time.
    std::optional<StoreTime> as_of;

    // The total retry time of a request. It is at most half a minute if the storage has never
    // responded, because the endpoint is then more likely to be wrong.
    std::chrono::milliseconds patience = std::chrono::minutes(5);
    // The inactivity timeout of one attempt.
    std::chrono::milliseconds silence = std::chrono::seconds(30);
    // Called several times a second by the thread of a waiting call. May throw to cancel it.
    std::function<void()> while_waiting;
};

// Builds the configuration from a URL such as s3://BUCKET/PREFIX, and from the environment and AWS
// profile for that URL's role (store_settings.hpp). docs/reference/object-storage.md lists the
// variables. Throws Error (usage) if any of these or the proxy settings are invalid.
S3Place s3_place_from_environment(std::string_view url, const StoreConfig& base = {});

// For hints: "hot_backup.s3.sse (HOT_BACKUP_S3_SSE)", or the copy destination's.
std::string setting_name(StoreRole role, std::string_view setting);

// Creates the store without sending a request.
std::unique_ptr<ObjectStore> open_s3_store(const S3Place& place);

}  // namespace hot_backup
