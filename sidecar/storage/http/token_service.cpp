#include "sidecar/storage/http/token_service.hpp"

#include "sidecar/base/json.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/text_file.hpp"
#include "sidecar/storage/http/retries.hpp"
#include "sidecar/storage/http/store_answer.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Azure's services write numbers as strings.
std::string json_field(const Json& object, const char* name) {
    if (!object.is_object() || !object.contains(name)) {
        return {};
    }
    const Json& value = object[name];
    return value.is_string()            ? value.get<std::string>()
           : value.is_number_unsigned() ? value.dump()
                                        : std::string();
}

// The service's error message, unless it repeats the secret or a part of it.
std::string stated_reason(const HttpAnswer& answer, const std::string& secret) {
    static constexpr std::size_t telling_length = 12;
    const Json body = parse_small_json(answer.body);
    std::string reason = std::to_string(answer.status);
    for (const char* name : {"error", "error_description"}) {
        const std::string text = as_part(json_field(body, name));
        const std::size_t length = std::min(telling_length, secret.size());
        bool is_safe = !text.empty();
        for (std::size_t at = 0; is_safe && length > 0 && at + length <= text.size(); ++at) {
            is_safe = !secret.contains(text.substr(at, length));
        }
        if (is_safe) {
            reason += ", " + text;
        }
    }
    return reason;
}

}  // namespace

IssuedToken token_in(const HttpAnswer& answer, const std::string& service,
                     const std::string& secret, const std::string& hint,
                     std::optional<std::chrono::seconds> outage) {
    if (answer.status == 200) {
        if (auto token = parse_token_answer(answer.body)) {
            return std::move(*token);
        }
        throw Error(ErrorCode::failed, "the response of " + service + " contains no token", hint);
    }
    const std::string refusal =
        service + " returned no token (" + stated_reason(answer, secret) + ')';
    if (outage) {
        throw HttpFailure(refusal, *outage, hint);
    }
    if (is_transient_status(answer.status)) {
        throw HttpFailure(refusal, true, hint);
    }
    throw Error(ErrorCode::failed, refusal, hint);
}

std::optional<IssuedToken> parse_token_answer(std::string_view body) {
    static constexpr std::uint64_t unstated_lifetime = 600;
    static constexpr std::uint64_t longest_lifetime = 86'400;
    const Json answer = parse_small_json(body);
    std::string token = json_field(answer, "access_token");
    if (token.empty() ||
        !std::ranges::all_of(token, [](char letter) { return letter > ' ' && letter < '\x7f'; })) {
        return std::nullopt;
    }
    const auto seconds = size_in(json_field(answer, "expires_in")).value_or(unstated_lifetime);
    return IssuedToken{
        std::move(token),
        std::chrono::seconds(static_cast<long>(std::min(seconds, longest_lifetime)))};
}

IssuedToken exchange_for_token(const HttpOptions& options, const HttpUrl& service,
                               const std::map<std::string, std::string>& form,
                               const std::string& secret) {
    std::string body;
    for (const auto& [name, value] : form) {
        body += (body.empty() ? "" : "&") + name + '=' + percent_encode(value);
    }
    HttpRequest request;
    request.method = "POST";
    request.url = service;
    request.headers = {{"content-type", "application/x-www-form-urlencoded"}};
    request.body = body;
    return token_in(
        HttpClient(options).exchange(request), "the token service at " + service.origin(), secret,
        "Check that the identity exists and trusts this credential, and check the system clock.");
}

HttpUrl confidential_url(const std::string& address, const std::string& setting) {
    const auto url = parse_http_url(address);
    if (!url || !url->user_info.empty()) {
        throw Error(ErrorCode::usage, setting + " is not a valid URL",
                    "The URL must begin with https://.");
    }
    if (!url->tls && !is_loopback(url->host)) {
        throw Error(ErrorCode::usage,
                    setting + " would send a token to " + url->host + " unencrypted",
                    "Use https. Plain http is allowed only for this machine.");
    }
    return *url;
}

std::string read_credentials_file(const std::string& path) try {
    static constexpr std::size_t largest = 64 << 10;
    std::string text(trimmed(read_text_file(path, largest), " \t\r\n"));
    if (text.empty()) {
        throw UnreadableText("it is empty");
    }
    if (!is_utf8(text) || text.contains('\0')) {
        throw UnreadableText("it is not UTF-8 text");
    }
    return text;
} catch (const UnreadableText& reason) {
    // Somebody may have put the secret in the place of its file's name.
    throw Error(ErrorCode::failed,
                "cannot read credentials from " +
                    (path.starts_with('/') ? path : "a file with a relative path") + ": " +
                    reason.what(),
                "Specify a text file that the user who runs the backup can read.");
}

}  // namespace hot_backup
