#include "sidecar/storage/s3/s3_object_lock.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/s3/s3_reading.hpp"
#include "sidecar/storage/s3/s3_upload.hpp"

namespace hot_backup {
namespace {

Error object_lock_error(const S3Client& client, const std::string& message) {
    return {ErrorCode::failed, message,
            setting_name(client.place().config.role(), "lock") +
                " needs a bucket with object lock, and the permissions "
                "PutObjectRetention and GetObjectRetention."};
}

// The answer to a PUT does not show a retention, so only a HEAD proves it.
StoredObject read_back_retention(S3Client& client, const std::string& key,
                                 std::chrono::sys_seconds until) {
    const auto object = find_object(client, key);
    if (!object || object->retained_until < until) {
        throw object_lock_error(client, "the object storage accepted an object lock for s3://" +
                                            client.place().bucket + '/' + client.place().prefix +
                                            key + ", but does not report it afterwards");
    }
    return *object;
}

StoredObject put_with_retention(S3Client& client, const std::string& key, std::string_view bytes,
                                std::chrono::sys_seconds until) {
    put_object(client, key, bytes,
               {{"x-amz-object-lock-mode", "COMPLIANCE"},
                {"x-amz-object-lock-retain-until-date", iso_time(until)}});
    return read_back_retention(client, key, until);
}

StoredObject set_retention(S3Client& client, const std::string& key,
                           std::chrono::sys_seconds until) {
    const std::string retention = R"(<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)"
                                  "<Mode>COMPLIANCE</Mode><RetainUntilDate>" +
                                  iso_time(until) + "</RetainUntilDate></Retention>";
    try {
        client.call({.purpose = "set the object lock of",
                     .method = "PUT",
                     .key = key,
                     .query = {{"retention", ""}},
                     .headers = {{"content-md5", to_base64(md5(retention))},
                                 {"content-type", "application/xml"}},
                     .body = retention});
    } catch (const S3Refusal& refusal) {
        throw object_lock_error(client, refusal.what());
    }
    return read_back_retention(client, key, until);
}

// This program sets no such retention: it is the bucket's default.
bool has_governance_retention(S3Client& client, const std::string& key) {
    const auto answer = head_object(client, key);
    return answer && answer->header("x-amz-object-lock-mode") == "GOVERNANCE";
}

// Probes with the real retention time, because a bucket's policy may allow only certain periods.
void try_object_lock(S3Client& client, const std::string& key, std::chrono::sys_seconds until) {
    StoredObject before;
    try {
        before = put_with_retention(client, key, "probe", until - std::chrono::seconds(1));
    } catch (const S3Refusal& refusal) {
        throw object_lock_error(client,
                                std::string("object lock does not work: ") + refusal.what());
    }
    const StoredObject after = set_retention(client, key, until);
    if (after.tag != before.tag || after.size != before.size) {
        throw object_lock_error(
            client, "the object storage overwrites an object when an object lock is set");
    }
}

}  // namespace

void S3ObjectLock::retain(const std::string& key, StoreTime until) {
    const auto end = std::chrono::ceil<std::chrono::seconds>(until);
    probe_once(end);
    set_retention(client_, key, end);
}

void S3ObjectLock::put_retained(const std::string& key, std::string_view bytes, StoreTime until) {
    // Unless the operator asks for locks, a replacement must not make a retention irrevocable.
    if (client_.place().lock.count() == 0 && has_governance_retention(client_, key)) {
        put_object(client_, key, bytes);
        return;
    }
    const auto end = std::chrono::ceil<std::chrono::seconds>(until);
    probe_once(end);
    put_with_retention(client_, key, bytes, end);
}

void S3ObjectLock::probe_once(std::chrono::sys_seconds until) {
    const std::lock_guard lock(mutex_);
    if (is_supported_) {
        return;
    }
    // A key of its own: several nodes may probe at once.
    const std::string key = std::string(probe_directory) + '/' + random_uuid();
    try {
        try_object_lock(client_, key, until);
    } catch (const HttpFailure&) {
        throw;  // deleting would wait as long again
    } catch (const Error&) {
        try {
            delete_object(client_, key);
        } catch (const Error&) {
            // The first error says more.
        }
        throw;
    }
    try {
        delete_object(client_, key);
    } catch (const S3Refusal&) {
        // Readers ignore a probe that remains.
    }
    is_supported_ = true;
}

}  // namespace hot_backup
