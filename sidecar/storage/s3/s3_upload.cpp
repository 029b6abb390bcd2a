#include "sidecar/storage/s3/s3_upload.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/s3/s3_reading.hpp"

namespace hot_backup {
namespace {

// A bucket with a default retention takes no content without this digest.
std::map<std::string, std::string> headers_of_content(std::string_view bytes) {
    return {{"content-md5", to_base64(md5(bytes))}};
}

std::map<std::string, std::string> headers_of_encryption(const S3Place& place) {
    std::map<std::string, std::string> headers{
        {"x-amz-server-side-encryption", place.sse},
        {"x-amz-server-side-encryption-aws-kms-key-id", place.kms_key_id}};
    std::erase_if(headers, [](const auto& header) { return header.second.empty(); });
    return headers;
}

// The cheaper storage classes bill at least this size, for at least 30 days. The small packs of a
// frequent schedule would cost far more in them.
constexpr std::uint64_t smallest_billed_size = 128 << 10;

std::map<std::string, std::string> headers_of_new_object(const S3Place& place,
                                                         const std::string& key,
                                                         std::uint64_t least_size) {
    auto headers = headers_of_encryption(place);
    const bool is_large_pack = key.ends_with(".pack") && least_size >= smallest_billed_size;
    if (!place.storage_class.empty() && is_large_pack) {
        headers["x-amz-storage-class"] = place.storage_class;
    }
    return headers;
}

// A store acknowledges what it has stored with an ETag and no body.
std::string doubt_about_put(const HttpAnswer& answer) {
    if (!trimmed(answer.body, " \t\r\n").empty()) {
        return "it has a body that S3 does not send";
    }
    return answer.header("etag").empty() ? "it has no ETag" : "";
}

// `absent`: the error code that says that there was nothing to delete.
bool proves_deletion(const HttpAnswer& answer, std::string_view absent) {
    return answer.status == 204 || s3_code_in(answer) == absent;
}

}  // namespace

S3Upload::S3Upload(S3Client& client, std::string key) : client_(client), key_(std::move(key)) {
    const auto doubt = [this](const HttpAnswer& answer) {
        const auto document = xml_in(answer);
        id_ = document ? (*document)["UploadId"] : "";
        return id_.empty() ? "it has no upload ID" : "";
    };
    const HttpAnswer answer =
        client_.call({.purpose = "write",
                      .method = "POST",
                      .key = key_,
                      .query = {{"uploads", ""}},
                      .headers = headers_of_new_object(client_.place(), key_, smallest_billed_size),
                      .doubt = doubt});
    begun_ = parse_http_date(answer.header("date"));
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

// AWS refuses the encryption headers after the first request of an upload. MinIO applies a policy
// that demands them to every request.
void S3Upload::send(S3Request request, const std::function<void(const S3Request&)>& call) {
    if (!repeats_encryption_) {
        try {
            call(request);
            return;
        } catch (const S3Refusal& refusal) {
            if (refusal.s3_code() != "AccessDenied" || client_.place().sse.empty()) {
                throw;
            }
        }
    }
    request.headers.merge(headers_of_encryption(client_.place()));
    call(request);
    repeats_encryption_ = true;
}

void S3Upload::put_part(std::size_t index, std::string_view bytes) {
    HttpAnswer answer;
    send({.purpose = "write",
          .method = "PUT",
          .key = key_,
          .query = {{"partNumber", std::to_string(index + 1)}, {"uploadId", id_}},
          .headers = headers_of_content(bytes),
          .body = bytes,
          .doubt = doubt_about_put},
         [&](const S3Request& request) { answer = client_.call(request); });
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
    const auto doubt = [](const XmlElement& result) {
        const bool is_result =
            result.name == "CompleteMultipartUploadResult" && !result["ETag"].empty();
        return is_result ? "" : "it does not confirm that the upload is complete";
    };
    try {
        send({.purpose = "write",
              .method = "POST",
              .key = key_,
              .query = {{"uploadId", id_}},
              .headers = {{"content-type", "application/xml"}},
              .body = parts},
             [&](const S3Request& request) { client_.call_for_xml(request, doubt); });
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
    return object && object->size == size_ && begun_ && object->written >= *begun_ - tolerance;
}

void abort_upload(S3Client& client, const std::string& key, const std::string& id,
                  std::chrono::milliseconds patience) {
    client.call({.purpose = "abort the upload of",
                 .method = "DELETE",
                 .key = key,
                 .query = {{"uploadId", id}},
                 .expected = 404,
                 .doubt =
                     [](const HttpAnswer& answer) {
                         return proves_deletion(answer, "NoSuchUpload") ||
                                        s3_code_in(answer) == "NoSuchKey"
                                    ? ""
                                    : "it does not confirm that the upload was aborted";
                     }},
                patience);
}

std::string put_object(S3Client& client, const std::string& key, std::string_view bytes,
                       std::map<std::string, std::string> headers) {
    headers.merge(headers_of_content(bytes));
    headers.merge(headers_of_new_object(client.place(), key, bytes.size()));
    S3Request request{.purpose = "write",
                      .method = "PUT",
                      .key = key,
                      .headers = std::move(headers),
                      .body = bytes};
    // What stands for a directory holds nothing, and some stores have no tag for it.
    if (!key.ends_with('/') || !bytes.empty()) {
        request.doubt = doubt_about_put;
    }
    return std::string(client.call(request).header("x-amz-version-id"));
}

void delete_object(S3Client& client, const std::string& key) {
    const auto doubt = [&](const HttpAnswer& answer) {
        return proves_deletion(answer, "NoSuchKey") || !find_object(client, key)
                   ? ""
                   : "the object still exists";
    };
    client.call(
        {.purpose = "delete", .method = "DELETE", .key = key, .expected = 404, .doubt = doubt});
}

}  // namespace hot_backup
