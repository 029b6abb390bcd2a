// HTTP URLs: the addresses of servers and proxies, and the environment's settings for them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

struct HttpUrl {
    bool tls = false;
    std::string host;  // an IPv6 address without its brackets
    std::uint16_t port = 0;
    std::string target = "/";  // path and query, as they are sent
    std::string user_info;     // NAME:PASSWORD of a proxy, decoded; never to be shown

    // The value of the Host header, which omits the scheme's default port.
    std::string authority() const;
    // The URL without target and user info.
    std::string origin() const;
};

// Returns nothing unless the text is an http:// or https:// URL.
std::optional<HttpUrl> parse_http_url(std::string_view text);

bool is_ip_address(const std::string& host);
// Whether the host is localhost or a loopback address.
bool is_loopback(const std::string& host);

// The proxy for a server according to HTTPS_PROXY, https_proxy, HTTP_PROXY, http_proxy and
// NO_PROXY. Throws Error (usage) if the proxy is unusable.
std::optional<HttpUrl> proxy_for(const HttpUrl& server);

// Encodes everything except letters, digits and -_.~ as %XX. `keep_slashes` also exempts slashes.
std::string percent_encode(std::string_view text, bool keep_slashes = false);
// Decodes %XX. A % that is not followed by two hexadecimal digits is kept.
std::string percent_decode(std::string_view text);

}  // namespace hot_backup
