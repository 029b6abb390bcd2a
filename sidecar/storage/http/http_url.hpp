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

    // As the header Host has it: without the port that the scheme has anyway.
    std::string authority() const;
    // Without target and user.
    std::string origin() const;
};

// Nothing unless it is an address that begins with http:// or https://.
std::optional<HttpUrl> parse_http_url(std::string_view text);

bool is_ip_address(const std::string& host);
// Whether the host is localhost or a loopback address.
bool is_loopback(const std::string& host);

// The proxy on the way to a server, as HTTPS_PROXY, https_proxy, HTTP_PROXY, http_proxy and
// NO_PROXY have it. Throws Error (usage) for one that cannot be used.
std::optional<HttpUrl> proxy_for(const HttpUrl& server);

// All but letters, digits and -_.~ as %XX; slashes stay where `keep_slashes` says so.
std::string percent_encode(std::string_view text, bool keep_slashes = false);
// Leaves a % that no two hexadecimal digits follow.
std::string percent_decode(std::string_view text);

}  // namespace hot_backup
