#include "sidecar/transfer/amqp/amqp_endpoint.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/transfer/amqp/rabbitmq_c.hpp"

#include <functional>

namespace hot_backup {
namespace {

// librabbitmq accepts bytes above 127 only if they are not percent-encoded, and rejects Celery's
// notation for the default vhost, HOST//.
std::string url_for_librabbitmq(std::string_view url) {
    std::string adapted;
    for (std::size_t at = 0; at < url.size(); ++at) {
        char byte = 0;
        if (url[at] == '%' && decode_hex(to_ascii_lower(url.substr(at + 1, 2)), {&byte, 1}) &&
            (byte & 0x80) != 0) {
            adapted += byte;
            at += 2;
        } else {
            adapted += url[at];
        }
    }
    if (adapted.ends_with("//") && !adapted.ends_with("://") && !adapted.ends_with(":///")) {
        adapted.pop_back();
        adapted += "%2F";
    }
    return adapted;
}

}  // namespace

std::string AmqpEndpoint::name() const {
    const bool is_ipv6 = host.contains(':');
    return (tls ? "amqps://" : "amqp://") + (is_ipv6 ? "[" + host + "]" : host) + ":" +
           std::to_string(port);
}

bool is_url(std::string_view text) {
    const auto colon = text.find(':');
    return colon != std::string_view::npos && (colon < text.find('@') || text.contains("://"));
}

AmqpEndpoint parse_amqp_url(const std::string& url) {
    auto buffer = url_for_librabbitmq(url);
    amqp_connection_info info{};
    // The library would end a part at an encoded zero byte.
    if (url.contains("%00") || amqp_parse_url(buffer.data(), &info) != AMQP_STATUS_OK ||
        info.port == 0) {
        throw Error(ErrorCode::usage, "the value of --into is not a valid AMQP URL",
                    "Write it as amqp[s]://USER@HOST:PORT/VHOST, without a query. Percent-encode "
                    "special characters: the default vhost is %2F.");
    }
    // A part that the URL has is in the buffer; otherwise it is a default of the library.
    const auto given = [&](const char* part) {
        const std::less_equal<const char*> not_after;
        return not_after(buffer.data(), part) && not_after(part, buffer.data() + buffer.size()) &&
                       *part != '\0'
                   ? std::optional<std::string>(part)
                   : std::nullopt;
    };
    return {info.ssl != 0,
            given(info.host).value_or("localhost"),
            static_cast<std::uint16_t>(info.port),
            given(info.vhost),
            given(info.user),
            given(info.password),
            {}};
}

std::string hide_password(std::string text, std::string_view word) {
    const auto scheme = word.find(':');
    const auto end = word.rfind('@');
    if (scheme == std::string_view::npos || end == std::string_view::npos || end < scheme) {
        return text;
    }
    // Without a scheme, the first colon is the one before the password.
    const auto second = word.find(':', scheme + 1);
    if (second > end && word.substr(scheme).starts_with("://")) {
        return text;
    }
    const auto begin = second < end && word[scheme + 1] == '/' ? second : scheme;
    const auto secret = word.substr(begin, end + 1 - begin);
    constexpr std::string_view mask = ":***@";
    for (auto at = text.find(secret); at != std::string::npos;
         at = text.find(secret, at + mask.size())) {
        text.replace(at, secret.size(), mask);
    }
    return text;
}

}  // namespace hot_backup
