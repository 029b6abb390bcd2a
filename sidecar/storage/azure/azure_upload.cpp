#include "sidecar/storage/azure/azure_upload.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"

namespace hot_backup {
namespace {

// Azure checks the digest of the body, and acknowledges with 201 and no body.
void put_checked(AzureClient& client, AzureRequest request) {
    const bool is_block = request.query.contains("blockid");
    request.purpose = "write";
    request.method = "PUT";
    request.headers["content-md5"] = to_base64(md5(request.body));
    request.doubt = [&](const HttpAnswer& answer) {
        if (answer.status != 201 || answer.received > 0 ||
            answer.header(is_block ? "x-ms-request-id" : "etag").empty()) {
            return "it does not acknowledge the write";
        }
        const std::string digest = answer.header("content-md5");
        return digest.empty() || digest == request.headers.at("content-md5")
                   ? ""
                   : "it acknowledges different content";
    };
    client.call(request);
}

}  // namespace

AzureUpload::AzureUpload(AzureClient& client, std::string key)
    : client_(client), key_(std::move(key)), id_(to_hex(random_bytes(12))) {}

std::string AzureUpload::block_id(std::size_t index) const {
    // All IDs of a blob must have one length. It has at most 50,000 blocks.
    return to_base64(id_ + std::to_string(100'000 + index));
}

void AzureUpload::put_part(std::size_t index, std::string_view bytes) {
    if (bytes.empty()) {
        return;  // which Azure refuses as a block
    }
    put_checked(
        client_,
        {.key = key_, .query = {{"comp", "block"}, {"blockid", block_id(index)}}, .body = bytes});
    const std::lock_guard lock(mutex_);
    blocks_.insert(index);
}

void AzureUpload::complete() {
    if (blocks_.empty()) {
        put_blob(client_, key_, {});
        return;
    }
    // Latest also finds committed blocks, so a commit whose answer was lost can be repeated.
    std::string list = R"(<?xml version="1.0" encoding="utf-8"?><BlockList>)";
    for (const std::size_t index : blocks_) {
        list += "<Latest>" + block_id(index) + "</Latest>";
    }
    list += "</BlockList>";
    put_checked(client_, {.key = key_,
                          .query = {{"comp", "blocklist"}},
                          .headers = {{"content-type", "application/xml"}},
                          .body = list});
}

void put_blob(AzureClient& client, const std::string& key, std::string_view bytes) {
    put_checked(client, {.key = key,
                         .headers = {{"x-ms-blob-type", "BlockBlob"},
                                     {"content-type", "application/octet-stream"}},
                         .body = bytes});
}

}  // namespace hot_backup
