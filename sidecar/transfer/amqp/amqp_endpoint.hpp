// AMQP endpoint: where a broker listens for AMQP 0-9-1, and how to log in there.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

struct AmqpTlsFiles {
    std::string ca_file;    // empty: the system's
    std::string cert_file;  // empty: no client certificate
    std::string key_file;   // empty: the key is in cert_file
};

struct AmqpEndpoint {
    bool tls = false;
    std::string host;
    std::uint16_t port = 0;
    std::optional<std::string> vhost;
    std::optional<std::string> user;  // none: from the client certificate, or else guest
    std::optional<std::string> password;
    AmqpTlsFiles files;

    // "amqps://HOST:PORT": without credentials, for output and journals.
    std::string name() const;
};

// Whether the text is meant as a URL, however malformed: no node has such a name.
bool is_url(std::string_view text);

// Parses amqp[s]://[USER[:PASSWORD]@]HOST[:PORT][/VHOST]. Error usage, which never quotes the URL.
AmqpEndpoint parse_amqp_url(const std::string& url);

// If `word` looks like a URL with a password, masks that password in `text`.
std::string hide_password(std::string text, std::string_view word);

}  // namespace hot_backup
