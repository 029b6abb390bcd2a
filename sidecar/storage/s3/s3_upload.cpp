#include "sidecar/storage/s3/s3_upload.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/s3/xml.hpp"

#include <charconv>

namespace hot_backup {

S3Upload::S3Upload(S3Client& client, std::string key) : client_(client), key_(std::move(key)) {
    const HttpAnswer answer = client_.call(
        {.purpose = "write", .method = "POST", .key = key_, .query = {{"uploads", ""}}});
    id_ = parse_xml(answer.body)["UploadId"];
    if (id_.empty()) {
        throw Error(ErrorCode::failed, "the store does not take objects in parts");
    }
    begun_ = parse_http_date(answer.header("date")).value_or(StoreTime());
}

S3Upload::~S3Upload() {
    if (!is_open_) {
        return;
    }
    try {
        // What is left is found by the next one who tidies up.
        abort_upload(client_, key_, id_, std::chrono::milliseconds(0));
    } catch (...) {
    }
}

void S3Upload::put_part(std::size_t index, std::string_view bytes) {
    const HttpAnswer answer =
        client_.call({.purpose = "write",
                      .method = "PUT",
                      .key = key_,
                      .query = {{"partNumber", std::to_string(index + 1)}, {"uploadId", id_}},
                      .headers = headers_of_content(client_.place(), bytes),
                      .body = bytes});
    const std::lock_guard lock(mutex_);
    tags_.resize(std::max(tags_.size(), index + 1));
    tags_[index] = answer.header("etag");
    size_ += bytes.size();
}

void S3Upload::complete() {
    if (tags_.empty()) {
        put_part(0, {});
    }
    std::string parts =
        R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)";
    for (std::size_t n = 0; n < tags_.size(); ++n) {
        parts += "<Part><PartNumber>" + std::to_string(n + 1) + "</PartNumber><ETag>" +
                 xml_escape(tags_[n]) + "</ETag></Part>";
    }
    parts += "</CompleteMultipartUpload>";
    try {
        client_.call({.purpose = "write",
                      .method = "POST",
                      .key = key_,
                      .query = {{"uploadId", id_}},
                      .headers = {{"content-type", "application/xml"}},
                      .body = parts});
    } catch (const S3Refusal& refusal) {
        // When the answer to the first try was lost, the second one finds no upload any more.
        if (refusal.status() != 404 || !is_complete()) {
            throw;
        }
    }
    is_open_ = false;
}

bool S3Upload::is_complete() {
    // Some stores have the time of the beginning at an object, by another clock perhaps.
    static constexpr std::chrono::seconds tolerance{5};
    const auto object = find_object(client_, key_);
    return object && object->size == size_ && object->written >= begun_ - tolerance;
}

void abort_upload(S3Client& client, const std::string& key, const std::string& id,
                  std::chrono::milliseconds patience) {
    client.call({.purpose = "end the upload of",
                 .method = "DELETE",
                 .key = key,
                 .query = {{"uploadId", id}},
                 .expected = 404},
                patience);
}

std::string tag_in(std::string text) {
    std::erase(text, '"');
    return text;
}

std::optional<StoredObject> find_object(S3Client& client, const std::string& key) {
    const HttpAnswer answer =
        client.call({.purpose = "look at", .method = "HEAD", .key = key, .expected = 404});
    if (answer.status == 404) {
        return std::nullopt;
    }
    StoredObject object;
    object.key = key;
    const std::string length = answer.header("content-length");
    std::from_chars(length.data(), length.data() + length.size(), object.size);
    object.tag = tag_in(answer.header("etag"));
    object.written = parse_http_date(answer.header("last-modified")).value_or(StoreTime());
    object.retained_until =
        parse_timestamp(answer.header("x-amz-object-lock-retain-until-date")).value_or(StoreTime());
    return object;
}

std::map<std::string, std::string> headers_of_content(const S3Place& place,
                                                      std::string_view bytes) {
    // A bucket that locks objects by itself takes none without this digest.
    return place.lock.count() == 0
               ? std::map<std::string, std::string>()
               : std::map<std::string, std::string>{{"content-md5", to_base64(md5(bytes))}};
}

}  // namespace hot_backup
