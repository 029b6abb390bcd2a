#include "sidecar/storage/s3/signature.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/http_url.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view algorithm = "AWS4-HMAC-SHA256";

// 20130524T000000Z
std::string compact_time(std::chrono::sys_seconds time) {
    std::string text = iso_time(time);
    std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
    return text;
}

}  // namespace

std::string canonical_query(const std::map<std::string, std::string>& query) {
    std::string text;
    for (const auto& [name, value] : query) {
        text += (text.empty() ? "" : "&") + percent_encode(name) + '=' + percent_encode(value);
    }
    return text;
}

void sign(SignedRequest& request, const AccessKey& key, std::string_view region,
          std::string_view payload_digest, std::chrono::sys_seconds time) {
    const std::string now = compact_time(time);
    request.headers["x-amz-date"] = now;
    request.headers["x-amz-content-sha256"] = payload_digest;
    if (!key.token.empty()) {
        request.headers["x-amz-security-token"] = key.token;
    }
    std::string headers;
    std::string names;
    for (const auto& [name, value] : request.headers) {
        headers += name + ':' + value + '\n';
        names += (names.empty() ? "" : ";") + name;
    }
    const std::string canonical = request.method + '\n' + request.path + '\n' +
                                  canonical_query(request.query) + '\n' + headers + '\n' + names +
                                  '\n' + std::string(payload_digest);
    const std::string day = now.substr(0, 8);
    const std::string scope =
        day + '/' + std::string(region) + '/' + request.service + "/aws4_request";
    const std::string to_sign =
        std::string(algorithm) + '\n' + now + '\n' + scope + '\n' + to_hex(sha256(canonical));

    std::string signing_key = hmac_sha256("AWS4" + key.secret, day);
    for (const std::string_view part :
         {region, std::string_view(request.service), std::string_view("aws4_request")}) {
        signing_key = hmac_sha256(signing_key, part);
    }
    request.headers["authorization"] = std::string(algorithm) + " Credential=" + key.id + '/' +
                                       scope + ",SignedHeaders=" + names +
                                       ",Signature=" + to_hex(hmac_sha256(signing_key, to_sign));
}

}  // namespace hot_backup
