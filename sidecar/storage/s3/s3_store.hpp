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
    // At most one of these, in the place of the search for AWS credentials.
    std::function<AccessKey()> key;
    TokenSource token_source;
};

struct S3Place {
    S3Dialect dialect;
    StoreConfig config = {};
    std::string bucket;
    std::string prefix;    // before all keys: empty, or with a slash at its end
    std::string endpoint;  // such as https://s3.example.com:9000; empty: AWS's own for the region
    std::string region = "us-east-1";
    bool path_style = false;  // the bucket is in the path, not in the name of the host
    std::string ca_file;      // empty: whom the system trusts
    EndpointVariant variant;  // of AWS's own endpoint

    // Sent with each new object, unless empty; the storage class only with packs.
    std::string sse;
    std::string kms_key_id;
    std::string storage_class;

    // For how long backups are to be kept by object lock; 0: they are not.
    std::chrono::days lock{0};
    // The bucket, which keeps versions, is seen as it was then. Nothing can be written.
    std::optional<StoreTime> as_of;

    // How long a request is tried again. A store that has never answered gets half a minute at
    // most: then the address is more likely to be wrong.
    std::chrono::milliseconds patience = std::chrono::minutes(5);
    // How long the store may keep silent before a try is given up.
    std::chrono::milliseconds silence = std::chrono::seconds(30);
    // Called several times a second while a call waits, by its thread; it may throw to end the
    // call.
    std::function<void()> while_waiting;
};

// Of an address such as s3://BUCKET/PREFIX, and of the environment and the AWS profile for the role
// of that address (store_settings.hpp). docs/s3.md lists the variables.
// Throws Error (usage) for what is wrong in them, or in the settings of a proxy.
S3Place s3_place_from_environment(std::string_view url, const StoreConfig& base = {});

// For hints: "hot_backup.s3.sse (HOT_BACKUP_S3_SSE)", or the copy destination's.
std::string setting_name(StoreRole role, std::string_view setting);

// Does not speak to the store yet.
std::unique_ptr<ObjectStore> open_s3_store(const S3Place& place);

}  // namespace hot_backup
