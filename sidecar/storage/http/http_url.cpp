#include "sidecar/storage/http/http_url.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <utility>  // which Asio 1.74 forgets

#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/asio/ip/network_v6.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>

namespace hot_backup {
namespace {

constexpr std::uint16_t port_of_scheme(bool tls) {
    return tls ? 443 : 80;
}

bool is_visible(char letter) {
    return letter > ' ' && letter < '\x7f';
}

bool read_port(std::string_view text, std::uint16_t& port) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
    return error == std::errc() && end == text.data() + text.size() && port != 0;
}

// HOST, HOST:PORT or [IPV6]:PORT.
bool read_authority(std::string_view text, HttpUrl& url) {
    std::string_view port;
    if (text.starts_with('[')) {
        const auto end = text.find(']');
        if (end == text.npos) {
            return false;
        }
        url.host = text.substr(1, end - 1);
        port = text.substr(end + 1);
    } else {
        const auto colon = std::min(text.find(':'), text.size());
        url.host = text.substr(0, colon);
        port = text.substr(colon);
    }
    if (url.host.empty()) {
        return false;
    }
    url.port = port_of_scheme(url.tls);
    return port.empty() || (port.starts_with(':') && read_port(port.substr(1), url.port));
}

// `network`: ADDRESS/BITS, or one address.
bool is_in_network(const std::string& host, std::string_view network) {
    namespace ip = boost::asio::ip;
    boost::system::error_code error;
    const auto address = ip::make_address(host, error);
    if (error) {
        return false;
    }
    const std::string text(network);
    if (!text.contains('/')) {
        return ip::make_address(text, error) == address && !error;
    }
    if (address.is_v4()) {
        const auto range = ip::make_network_v4(text, error);
        return !error &&
               ip::network_v4(address.to_v4(), range.prefix_length()).network() == range.network();
    }
    const auto range = ip::make_network_v6(text, error);
    return !error &&
           ip::network_v6(address.to_v6(), range.prefix_length()).network() == range.network();
}

// Whether a NO_PROXY entry matches the server: by wildcard, network, host name or parent domain,
// with or without the port.
bool covers(std::string_view entry, const HttpUrl& server) {
    if (entry == "*" || is_in_network(server.host, entry)) {
        return true;
    }
    if (entry.starts_with("*.")) {
        entry.remove_prefix(1);
    }
    HttpUrl named;
    if (!read_authority(entry, named)) {
        return false;
    }
    const bool has_port = entry.contains(':') && !entry.ends_with(']');
    if (has_port && named.port != server.port) {
        return false;
    }
    const std::string host = to_ascii_lower(server.host);
    const std::string name = to_ascii_lower(named.host);
    return host == name || host.ends_with(name.front() == '.' ? name : '.' + name);
}

bool goes_without_proxy(const HttpUrl& server) {
    if (is_loopback(server.host)) {
        return true;
    }
    auto list = program_store_config().value("NO_PROXY");
    if (!list) {
        list = program_store_config().value("no_proxy");
    }
    std::string_view rest = list ? std::string_view(*list) : std::string_view();
    while (!rest.empty()) {
        const auto end = std::min(rest.find_first_of(", "), rest.size());
        if (covers(rest.substr(0, end), server)) {
            return true;
        }
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    return false;
}

}  // namespace

std::string HttpUrl::authority() const {
    std::string text = !host.contains(':') ? host : '[' + host + ']';
    if (port != port_of_scheme(tls)) {
        text += ':' + std::to_string(port);
    }
    return text;
}

std::string HttpUrl::origin() const {
    return (tls ? "https://" : "http://") + authority();
}

std::optional<HttpUrl> parse_http_url(std::string_view text) {
    HttpUrl url;
    const std::string scheme = to_ascii_lower(text.substr(0, text.find("://")));
    if ((scheme != "http" && scheme != "https") || text.size() < scheme.size() + 3 ||
        !std::all_of(text.begin(), text.end(), is_visible)) {
        return std::nullopt;
    }
    url.tls = scheme == "https";
    text.remove_prefix(scheme.size() + 3);
    const auto path = std::min(text.find_first_of("/?#"), text.size());
    std::string_view authority = text.substr(0, path);
    const std::string_view target = text.substr(path, text.find('#') - path);
    url.target = target.starts_with('/') ? std::string(target) : '/' + std::string(target);
    if (const auto at = authority.rfind('@'); at != authority.npos) {
        url.user_info = percent_decode(authority.substr(0, at));
        authority.remove_prefix(at + 1);
    }
    return read_authority(authority, url) ? std::optional(url) : std::nullopt;
}

bool is_ip_address(const std::string& host) {
    boost::system::error_code error;
    boost::asio::ip::make_address(host, error);
    return !error;
}

bool is_loopback(const std::string& host) {
    return to_ascii_lower(host) == "localhost" || is_in_network(host, "127.0.0.0/8") ||
           is_in_network(host, "::1");
}

std::optional<HttpUrl> proxy_for(const HttpUrl& server) {
    static constexpr std::array secure{"HTTPS_PROXY", "https_proxy"};
    static constexpr std::array plain{"HTTP_PROXY", "http_proxy"};
    for (const char* name : server.tls ? secure : plain) {
        const auto value = program_store_config().value(name);
        if (!value) {
            continue;
        }
        if (goes_without_proxy(server)) {
            return std::nullopt;
        }
        // Many write the proxy without a scheme.
        auto proxy =
            parse_http_url(value->find("://") == value->npos ? "http://" + *value : *value);
        if (!proxy || proxy->tls) {
            // Its value may have a password in it.
            throw Error(ErrorCode::usage, std::string(name) + " is not a valid HTTP proxy URL",
                        "Expected a URL such as http://proxy.example.com:3128.");
        }
        return proxy;
    }
    return std::nullopt;
}

std::string percent_encode(std::string_view text, bool keep_slashes) {
    static constexpr std::string_view kept = "-_.~";
    std::string encoded;
    for (const char letter : text) {
        const auto byte = static_cast<unsigned char>(letter);
        if ((byte < 0x80 && std::isalnum(byte) != 0) || kept.contains(letter) ||
            (keep_slashes && letter == '/')) {
            encoded += letter;
        } else {
            encoded += '%' + to_hex({&letter, 1}, LetterCase::upper);
        }
    }
    return encoded;
}

std::string percent_decode(std::string_view text) {
    std::string decoded;
    for (std::size_t at = 0; at < text.size(); ++at) {
        unsigned char byte = 0;
        if (text[at] == '%' && text.size() - at > 2) {
            const char* digits = text.data() + at + 1;
            if (std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
                decoded += static_cast<char>(byte);
                at += 2;
                continue;
            }
        }
        decoded += text[at];
    }
    return decoded;
}

}  // namespace hot_backup
