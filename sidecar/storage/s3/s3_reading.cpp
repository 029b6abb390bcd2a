#include "sidecar/storage/s3/s3_reading.hpp"

#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/s3/s3_listing.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr unsigned beyond_the_end = 416;

S3Request object_request(const char* purpose, const char* method, const std::string& key,
                         const std::string& version) {
    S3Request request{.purpose = purpose, .method = method, .key = key};
    if (!version.empty()) {
        request.query["versionId"] = version;
    }
    return request;
}

S3Request range_request(const char* purpose, const std::string& key, const std::string& version,
                        std::uint64_t offset, std::span<char> buffer) {
    S3Request request = object_request(purpose, "GET", key, version);
    request.headers["range"] =
        "bytes=" + std::to_string(offset) + '-' + std::to_string(offset + buffer.size() - 1);
    request.into = buffer;
    request.expected = beyond_the_end;
    return request;
}

// Older releases of Ceph deny access to a missing key if the permission to list depends on
// s3:prefix. A listing tells that from a real denial.
bool hides_missing_key(S3Client& client, const S3Request& request, const S3Refusal& refusal) {
    if (refusal.status() != 403 || request.query.contains("versionId") ||
        (request.method != "HEAD" && refusal.s3_code() != "AccessDenied")) {
        return false;
    }
    try {
        const auto objects = list_objects(client, request.key, "/").objects;
        return !std::ranges::contains(objects, request.key, &StoredObject::key);
    } catch (const S3Refusal&) {
        return false;
    }
}

HttpAnswer get_object(S3Client& client, const S3Request& request) {
    try {
        return client.call(request);
    } catch (const S3Refusal& refusal) {
        if (hides_missing_key(client, request, refusal)) {
            throw client.missing_key(request);
        }
        throw;
    }
}

// Unlike the response to a HEAD, that to a GET says what is wrong.
bool exists_by_get(S3Client& client, const std::string& key, const std::string& version) {
    try {
        std::array<char, 1> first{};
        get_object(client, range_request("read the metadata of", key, version, 0, first));
        return true;
    } catch (const S3Refusal& refusal) {
        if (refusal.s3_code() == "InvalidObjectState") {
            return true;
        }
        if (refusal.code() != ErrorCode::not_found || refusal.s3_code() == "NoSuchBucket") {
            throw;
        }
        return false;
    }
}

// A 404 to HEAD has no body, so it may also be a proxy's or mean the bucket. Unless it comes from
// S3 for a bucket that is known to exist, a GET has to say NoSuchKey.
bool is_proven_absent(S3Client& client, const HttpAnswer& answer, const std::string& key,
                      const std::string& version) {
    return (client.has_seen_bucket() &&
            !answer.header(client.place().dialect.request_id).empty()) ||
           !exists_by_get(client, key, version);
}

// Nothing when a header is missing or malformed.
std::optional<StoredObject> described_object(const std::string& key, const HttpAnswer& answer) {
    const auto size = size_in(answer.header("content-length"));
    const auto written = parse_http_date(answer.header("last-modified"));
    const std::string etag = answer.header("etag");
    const std::string lock = answer.header("x-amz-object-lock-retain-until-date");
    const auto retained_until = lock.empty() ? std::optional(StoreTime()) : time_in(lock);
    // Some stores have no tag for what stands for a directory.
    if (!size || !written || !retained_until || (etag.empty() && *size > 0)) {
        return std::nullopt;
    }
    // The second header is Intelligent-Tiering's, which has it only in its archive tiers.
    const bool archived = is_cold_storage(answer.header("x-amz-storage-class")) ||
                          !answer.header("x-amz-archive-status").empty();
    return StoredObject{key,
                        *size,
                        object_tag(etag, *size, *written),
                        *written,
                        *retained_until,
                        archived,
                        parse_http_date(answer.header("date")).value_or(StoreTime())};
}

}  // namespace

std::optional<HttpAnswer> head_object(S3Client& client, const std::string& key,
                                      const std::string& version) {
    S3Request request = object_request("read the metadata of", "HEAD", key, version);
    request.expected = 404;
    request.doubt = [&](const HttpAnswer& answer) {
        if (answer.status == 404) {
            return is_proven_absent(client, answer, key, version) ? "" : "the object can be read";
        }
        return described_object(key, answer) ? "" : "its headers do not describe an object";
    };
    HttpAnswer answer;
    try {
        answer = client.call(request);
    } catch (const S3Refusal& refusal) {
        if (!refusal.is_unexplained()) {
            throw;
        }
        // The GET renews expired credentials, or fails with the cause.
        if (hides_missing_key(client, request, refusal) || !exists_by_get(client, key, version)) {
            return std::nullopt;
        }
        answer = client.call(request);
    }
    return answer.status == 404 ? std::nullopt : std::optional(std::move(answer));
}

std::optional<StoredObject> find_object(S3Client& client, const std::string& key,
                                        const std::string& version) {
    const auto answer = head_object(client, key, version);
    return answer ? described_object(key, *answer) : std::nullopt;
}

std::size_t read_object(S3Client& client, const std::string& key, std::uint64_t offset,
                        std::span<char> buffer, const std::string& version) {
    if (buffer.empty()) {
        return 0;
    }
    S3Request request = range_request("read", key, version, offset, buffer);
    request.doubt = [&](const HttpAnswer& answer) {
        if (answer.status == beyond_the_end) {
            if (s3_code_in(answer) == "InvalidRange") {
                return "";
            }
            const auto object = find_object(client, key, version);
            return object && object->size <= offset ? "" : "the object does not end there";
        }
        if (answer.received > 0 && !answer.header("content-range").empty()) {
            return is_requested_range(answer, offset, buffer.size())
                       ? ""
                       : "it is not the requested range";
        }
        // A store that ignores ranges sends the whole object, which will do when it is small.
        if (offset != 0 || answer.received > buffer.size()) {
            return "it is not the requested range";
        }
        const auto object = find_object(client, key, version);
        const bool is_whole = object && object->size == answer.received &&
                              (object->size == 0 || object->tag == tag_in(answer.header("etag")));
        return is_whole ? "" : "it is not the content of the object";
    };
    const HttpAnswer answer = get_object(client, request);
    if (answer.status == beyond_the_end) {
        return 0;
    }
    // There when the store did not say the length before.
    std::copy(answer.body.begin(), answer.body.end(), buffer.begin());
    return answer.received;
}

std::optional<StoreTime> time_in(std::string text) {
    static constexpr std::string_view utc = "+00:00";
    if (text.ends_with(utc)) {
        text.resize(text.size() - utc.size());
        text += 'Z';
    }
    return parse_timestamp(text);
}

std::string object_tag(const std::string& etag, std::uint64_t size, StoreTime written) {
    const std::string tag = tag_in(etag);
    return tag.empty() ? std::to_string(size) + '@' +
                             iso_time(std::chrono::floor<std::chrono::seconds>(written))
                       : tag;
}

bool is_cold_storage(std::string_view storage_class) {
    return storage_class == "GLACIER" || storage_class == "DEEP_ARCHIVE";
}

}  // namespace hot_backup
