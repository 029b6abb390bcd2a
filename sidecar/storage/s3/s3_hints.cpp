#include "sidecar/storage/s3/s3_hints.hpp"

#include <map>

namespace hot_backup {
namespace {

std::string permission_for(const S3Request& request) {
    const auto asks = [&request](const char* name) { return request.query.contains(name); };
    if (request.method == "GET" && request.is_bucket) {
        return asks("versions")  ? "ListBucketVersions"
               : asks("uploads") ? "ListBucketMultipartUploads"
                                 : "ListBucket";
    }
    if (request.method == "GET" || request.method == "HEAD") {
        return asks("versionId") ? "GetObjectVersion" : "GetObject";
    }
    if (request.method == "DELETE" || asks("delete")) {
        return asks("uploadId") ? "AbortMultipartUpload" : "DeleteObject";
    }
    return asks("retention") ? "PutObjectRetention" : "PutObject";
}

std::string access_denied_hint(const S3Place& place, const S3Request& request) {
    const std::string permission = permission_for(request);
    const std::string hint =
        "Check the bucket permissions of this access key: it needs s3:" + permission + " here";
    if (permission == "PutObject" && place.sse.empty()) {
        return hint + ". If a policy requires server-side encryption, set " +
               setting_name(place.config.role(), "sse") + '.';
    }
    if (permission == "PutObject") {
        return hint + ", with the encryption that the policy requires (" + place.sse +
               " was sent)" +
               (place.sse == "AES256" ? "." : ", and kms:GenerateDataKey and kms:Decrypt.");
    }
    return hint + (permission == "GetObject" ? ", and kms:Decrypt if KMS encrypts it." : ".");
}

}  // namespace

std::string refusal_hint(const S3Place& place, const S3Request& request, unsigned status,
                         const std::string& code) {
    if (place.dialect.access_hint != nullptr && (status == 401 || status == 403)) {
        return place.dialect.access_hint;
    }
    // Those of Alibaba and Tencent.
    if (code == "SecondLevelDomainForbidden" || code == "PathStyleDomainForbidden") {
        return "This provider rejects path-style URLs. Set " +
               setting_name(place.config.role(), "path_style") + " to `virtual`.";
    }
    if (code == "NoSuchKey" && request.is_bucket) {
        return "The endpoint seems to include the bucket's name. Remove that from the endpoint.";
    }
    const std::map<std::string, std::string> hints{
        {"AllAccessDisabled", "The storage account is disabled."},
        {"AuthorizationHeaderMalformed",
         "Set " + variable_for(place.config.role(), "AWS_REGION") + " to the bucket's region."},
        {"ExpiredToken", "Get a new session token."},
        {"InvalidAccessKeyId", "Check the access key ID: this endpoint does not know it."},
        {"InvalidStorageClass", "The provider does not support the storage class in " +
                                    setting_name(place.config.role(), "storage_class") + '.'},
        {"InvalidToken", "The session token does not belong to this access key."},
        {"NoSuchBucket", "Create the bucket, or check its name and the endpoint."},
        {"SignatureDoesNotMatch", "Check the secret access key."},
    };
    if (const auto found = hints.find(code); found != hints.end()) {
        return found->second;
    }
    if (code.ends_with("QuotaExceeded")) {
        return "The quota of the bucket or its user is exhausted. Run `prune` there, or raise the "
               "quota.";
    }
    // AWS's begin with "KMS.", MinIO's with "kms:".
    if (code.starts_with("KMS") || code.starts_with("kms")) {
        return "Check that the KMS key exists in the bucket's region and is enabled: the one in " +
               setting_name(place.config.role(), "kms_key_id") + ", or else the bucket's default.";
    }
    if (status == 403) {
        return access_denied_hint(place, request);
    }
    if ((status == 400 || status == 501) &&
        request.headers.contains("x-amz-server-side-encryption")) {
        return "Check that the provider supports the encryption in " +
               setting_name(place.config.role(), "sse") + '.';
    }
    if (status >= 500) {
        return "Check the free space and the log of the storage server.";
    }
    return status == 404 && code.empty() ? not_s3_hint : "";
}

ErrorCause refusal_cause(unsigned status, const std::string& code) {
    // 507 is Insufficient Storage. MinIO has XMinioAdminBucketQuotaExceeded.
    return status == 507 || code.ends_with("QuotaExceeded") ? ErrorCause::no_space
                                                            : ErrorCause::none;
}

}  // namespace hot_backup
