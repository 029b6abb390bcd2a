#include "sidecar/diagnostics/notification.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/storage/http/http_client.hpp"

#include <cctype>

namespace hot_backup {
namespace {

constexpr int notification_attempts = 3;
constexpr std::chrono::seconds notification_silence{10};
// Discord rejects more than 2,000 characters.
constexpr std::size_t longest_chat_text = 1500;
constexpr const char* notification_hint =
    "Check hot_backup.notify.url, and that the node can reach its server.";

// Whether it was found.
bool replace_every(std::string& text, std::string_view old, std::string_view replacement) {
    const auto first = text.find(old);
    for (auto at = first; at != text.npos; at = text.find(old, at + replacement.size())) {
        text.replace(at, old.size(), replacement);
    }
    return first != text.npos;
}

std::string read_notification_url(const std::string& setting) {
    if (!setting.starts_with('/')) {
        return setting;
    }
    const auto text = decode_text_file(read_optional_file(setting).value_or(""));
    return std::string(trimmed(text, " \t\r\n"));
}

// A self-hosted Healthchecks may have any path before /ping/UUID.
bool has_ping_path(std::string_view path) {
    constexpr std::string_view ping = "/ping/";
    constexpr std::size_t uuid_size = 36;
    const auto at = path.find(ping);
    if (at == path.npos) {
        return false;
    }
    const auto id = path.substr(at + ping.size(), uuid_size);
    const bool is_uuid =
        id.size() == uuid_size && id.find_first_not_of("0123456789abcdef-") == id.npos;
    return at == 0 || is_uuid;
}

// Healthchecks and Uptime Kuma ignore the body, and would take a failure for a heartbeat if the URL
// were used as they display it.
HttpRequest notification_request(std::string address, const Json& event) {
    const bool has_failed = event.at("outcome") != "done";
    const bool has_code = replace_every(address, "{exit_status}", has_failed ? "1" : "0");
    const bool has_status = replace_every(address, "{status}", has_failed ? "down" : "up");
    const auto url = parse_http_url(address);
    if (!url) {
        throw Error(ErrorCode::failed, "the URL is invalid, or its file cannot be read",
                    "Set hot_backup.notify.url to an https:// or http:// URL, or to a file with "
                    "one that RabbitMQ's user can read.");
    }
    HttpRequest request;
    request.url = *url;
    auto& target = request.url.target;
    const auto path = target.substr(0, target.find('?'));
    const bool is_kuma = path.contains("/api/push/");
    const bool is_healthchecks = url->host == "hc-ping.com" || has_ping_path(path);
    if (has_failed && !has_code && !has_status) {
        if (is_kuma) {
            target = path + "?status=down&msg=" +
                     percent_encode(
                         replace_invalid_utf8(event.at("error").get<std::string>().substr(0, 200)));
        } else if (is_healthchecks && !path.ends_with("/fail")) {
            target.insert(path.size(), path.ends_with('/') ? "fail" : "/fail");
        }
    }
    request.method = is_kuma ? "GET" : "POST";  // Uptime Kuma 1 accepts only GET
    if (!url->user_info.empty()) {
        request.headers["authorization"] = "Basic " + to_base64(url->user_info);
    }
    return request;
}

// `@` and `_` have no meaning within a word, as in rabbit@host and hot_backup.
bool has_chat_markup(std::string_view text) {
    for (std::size_t at = 0; at < text.size(); ++at) {
        const bool starts_word =
            at == 0 || std::isalnum(static_cast<unsigned char>(text[at - 1])) == 0;
        if (starts_word && (text[at] == '@' || text[at] == '_')) {
            return true;
        }
    }
    return text.find_first_of("<>[*~|#\\\r\n") != text.npos || text.contains("://");
}

// A message can contain names that any client has chosen. The chats share no escape character, but
// all display a code span literally. Only Slack reads angle brackets even there.
std::string literal_in_chat(const std::string& message) {
    auto text = message.substr(0, longest_chat_text);
    if (!has_chat_markup(text)) {
        return text;
    }
    for (const auto& [markup, harmless] :
         {std::pair{"`", "'"}, {"<", "\u2039"}, {">", "\u203a"}, {"\r", " "}, {"\n", " "}}) {
        replace_every(text, markup, harmless);
    }
    return '`' + text + '`';
}

// Of a warning that does not change the verdict, only the first sentence: the rest names storage.
std::string first_warning(const Json& protection) {
    if (const auto& problems = protection.at("problems"); !problems.empty()) {
        return problems.front().at("message");
    }
    const auto outcome = protection.value("outcome", Json());
    const auto warnings = outcome.is_object() ? outcome.value("warnings", Json()) : Json();
    const std::string text = warnings.empty() ? "" : warnings.front().get<std::string>();
    return text.substr(0, text.find(". "));
}

// A successful backup is no heartbeat while the node is unprotected or its copies fail.
Json judged_event(Json event, const Json& protection) {
    const auto field = [&](const char* key) { return event.at(key).get<std::string>(); };
    event["verdict"] = protection.at("verdict");
    auto text = "RabbitMQ Hot Backup on " + field("node") + ": the scheduled " + field("kind");
    const auto& problems = protection.at("problems");
    const auto failure = std::find_if(problems.begin(), problems.end(), [&](const Json& problem) {
        return field("verdict") == "unprotected" || problem.at("code") == "copy_failing";
    });
    if (field("outcome") != "done") {
        text += " failed: " + literal_in_chat(field("error"));
    } else if (failure != problems.end()) {
        event["outcome"] = "failed";
        event["error"] = failure->at("message");
        text += " ran, but the node is not protected: " + literal_in_chat(field("error"));
    } else {
        const auto warning = first_warning(protection);
        text += ' ' + field("backup") + " is done" +
                (warning.empty() ? "" : ". Warning: " + literal_in_chat(warning));
    }
    // Slack and Mattermost display `text`, and Discord displays `content`.
    event["text"] = event["content"] = text;
    event["allowed_mentions"]["parse"] = Json::array();  // for Discord
    return event;
}

// Teams workflows display an Adaptive Card. A TextRun is not interpreted as Markdown.
void add_teams_card(Json& event) {
    const Json run{{"type", "TextRun"}, {"text", event.at("text")}};
    const Json block{{"type", "RichTextBlock"}, {"inlines", Json::array({run})}};
    const Json card{{"type", "AdaptiveCard"}, {"version", "1.2"}, {"body", Json::array({block})}};
    event["type"] = "message";
    event["attachments"].push_back({{"contentType", "application/vnd.microsoft.card.adaptive"},
                                    {"contentUrl", nullptr},
                                    {"content", card}});
}

void deliver_notification(const HttpRequest& request) {
    HttpClient client({{}, notification_silence, throw_if_interrupted, "SSL_CERT_FILE"});
    for (int attempt = 1;; ++attempt) {
        try {
            const auto response = client.exchange(request);
            const auto status = response.status;
            // Healthchecks answers an unknown ID with status 200.
            if (response.body.starts_with("OK (not found)")) {
                throw HttpFailure("the server does not know this check", false);
            }
            if (status / 100 == 2) {
                return;
            }
            throw HttpFailure("the server answered with status " + std::to_string(status),
                              status >= 500 || status == 429);
        } catch (const HttpFailure& failure) {
            if (!failure.may_pass() || attempt == notification_attempts) {
                throw;
            }
        }
        sleep_interruptibly(std::chrono::seconds(attempt));
    }
}

void post_event(const std::string& setting, Json event) {
    auto request = notification_request(read_notification_url(setting), event);
    const auto& target = request.url.target;
    const bool is_teams =
        target.find("/triggers/manual/", target.find("/workflows/")) != target.npos;
    const bool is_google_chat = target.starts_with("/v1/spaces/") && target.contains("/messages");
    if (is_teams) {
        add_teams_card(event);
    } else if (is_google_chat) {
        event = Json{{"text", event.at("text")}};  // it rejects unknown fields
    }
    const auto body = to_line(event);
    if (request.method == "POST") {
        request.headers["content-type"] = "application/json";
        request.body = body;
    }
    try {
        deliver_notification(request);
    } catch (const Error& error) {
        std::string message = error.what();
        replace_every(message, request.url.origin(), "the server");
        replace_every(message, ' ' + request.url.host, " the server's name");
        throw Error(error, message, error.hint().empty() ? notification_hint : error.hint());
    }
}

}  // namespace

std::string send_notification(const Json& request) {
    const auto event = judged_event(request.at("event"), request.at("protection"));
    const bool has_failed = event.at("outcome") != "done";
    std::string state = has_failed ? "failed" : event.at("verdict").get<std::string>();
    const auto& wanted = request.at("on");
    if (wanted == (has_failed ? "success" : "failure") ||
        (wanted == "change" && request.at("previous") == state)) {
        return {};
    }
    post_event(request.at("url"), event);
    return state;
}

}  // namespace hot_backup
