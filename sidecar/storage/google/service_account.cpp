#include "sidecar/storage/google/service_account.hpp"

#include "sidecar/base/json.hpp"
#include "sidecar/base/rsa_signature.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/http/store_answer.hpp"
#include "sidecar/storage/http/token_service.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::string to_base64_url(std::string_view bytes) {
    std::string text = to_base64(bytes);
    std::ranges::replace(text, '+', '-');
    std::ranges::replace(text, '/', '_');
    std::erase(text, '=');
    return text;
}

[[noreturn]] void refuse_account_file(const std::string& path, const std::string& reason) {
    throw Error(
        ErrorCode::usage, path + " is not a service account key file: " + reason,
        "Create one with `gcloud iam service-accounts keys create FILE --iam-account ACCOUNT`.");
}

}  // namespace

IssuedToken service_account_token(const HttpOptions& options, const std::string& path) {
    const Json file = Json::parse(read_credentials_file(path), nullptr, false);
    const auto field = [&file](const char* name) {
        const bool is_there = file.is_object() && file.contains(name) && file[name].is_string();
        return is_there ? file[name].get<std::string>() : std::string();
    };
    if (const std::string type = field("type"); type != "service_account") {
        refuse_account_file(path, type.empty() ? "it is not a JSON object with a type"
                                               : "the type " + as_part(type) + " is not supported");
    }
    if (field("client_email").empty() || field("token_uri").empty()) {
        refuse_account_file(path, "it lacks client_email or token_uri");
    }
    const HttpUrl service = confidential_url(field("token_uri"), "token_uri in " + path);

    // A little early, for a clock that is ahead of Google's. An hour is the most that it accepts.
    const auto issued = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now()) - 10;
    Json header{{"alg", "RS256"}, {"typ", "JWT"}};
    if (const std::string key_id = field("private_key_id"); !key_id.empty()) {
        header["kid"] = key_id;
    }
    // The audience is the public endpoint, even if token_uri is a private one.
    const Json claims{{"iss", field("client_email")},
                      {"scope", "https://www.googleapis.com/auth/devstorage.read_write"},
                      {"aud", "https://oauth2.googleapis.com/token"},
                      {"iat", issued},
                      {"exp", issued + 3600}};
    const std::string text = to_base64_url(to_line(header)) + '.' + to_base64_url(to_line(claims));
    const auto signature = rsa_sha256_signature(field("private_key"), text);
    if (!signature) {
        refuse_account_file(path, "private_key is not an RSA key");
    }
    const std::string assertion = text + '.' + to_base64_url(*signature);
    return exchange_for_token(
        options, service,
        {{"grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"}, {"assertion", assertion}},
        assertion);
}

}  // namespace hot_backup
