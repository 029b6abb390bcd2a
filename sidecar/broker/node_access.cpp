#include "sidecar/broker/node_access.hpp"

#include "erlang_port/cookie.hpp"
#include "erlang_port/epmd.hpp"
#include "erlang_port/shared_port.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/file_text.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/distribution_settings.hpp"
#include "sidecar/broker/inetrc.hpp"
#include "sidecar/rabbitmq/erlang_text.hpp"

#include <array>
#include <map>

#include <unistd.h>

namespace hot_backup {
namespace {

// Keyed as for -ssl_dist_opt, such as client_certfile.
using TlsFlags = std::map<std::string, std::string>;

bool is_this_host(const std::string& host) {
    std::array<char, 256> own{};
    ::gethostname(own.data(), own.size() - 1);
    const std::string name(own.data());
    const auto short_name = name.substr(0, name.find('.'));
    return host == "localhost" || host == name || host.substr(0, host.find('.')) == short_name;
}

// The text has {client, [{certfile, "..."}, ...]}, and the same for `server`.
void add_tls_file(std::string_view erlang_text, TlsFlags& flags) {
    const auto parts = parts_of_erlang_text(erlang_text);
    std::string_view side;
    for (std::size_t n = 0; n + 3 < parts.size(); ++n) {
        if (parts[n].text != "{" || parts[n + 2].text != ",") {
            continue;
        }
        const auto key = parts[n + 1].text;
        if (key == "client" || key == "server") {
            side = key;
        } else {
            const auto& value = parts[n + 3];
            flags[std::string(side) + '_' + std::string(key)] =
                value.string.value_or(std::string(value.text));
        }
    }
}

erlang::TlsOptions client_tls_options(TlsFlags flags) {
    const auto is_readable = [&](const char* key) {
        return flags[key].empty() || ::access(flags[key].c_str(), R_OK) == 0;
    };
    // Many name the node's certificate only for the server's side. Its files need not be readable
    // if the node does not ask for a certificate.
    const bool use_servers = !flags.contains("client_certfile") &&
                             (flags["server_verify"] == "verify_peer" ||
                              (is_readable("server_certfile") && is_readable("server_keyfile")));
    const std::string side = use_servers ? "server_" : "client_";
    return {
        .certificate = flags[side + "certfile"],
        .key = flags[side + "keyfile"],
        .password = flags[side + "password"],
        .authorities = flags["client_verify"] == "verify_peer" ? flags["client_cacertfile"] : ""};
}

}  // namespace

std::optional<erlang::TlsOptions> tls_options(const NodeCredentials& credentials) {
    auto settings = credentials.tls_file
                        ? DistributionSettings{.tls = !credentials.tls_file->empty(),
                                               .tls_file = *credentials.tls_file}
                        : distribution_settings(environment_script());
    if (!settings.tls) {
        return std::nullopt;
    }
    if (const auto& file = settings.tls_file; !file.empty()) {
        const auto text = text_of_file(file);
        if (text.empty() || (credentials.tls_file && text.find("certfile") == std::string::npos)) {
            throw Error(
                credentials.tls_file ? ErrorCode::usage : ErrorCode::unreachable,
                file + (text.empty() ? " cannot be read" : " names no certificate"),
                "The nodes use TLS distribution. Pass their -ssl_dist_optfile with --tls FILE, "
                "and run the command as a user who can read it: root or rabbitmq.");
        }
        add_tls_file(text, settings.tls_flags);
    }
    return client_tls_options(std::move(settings.tls_flags));
}

erlang::HostLookup host_lookup() {
    const auto settings = distribution_settings(environment_script());
    auto lookup = parse_inetrc(read_optional_file(settings.inetrc).value_or(""));
    lookup.prefer_ipv6 = settings.ipv6;
    return lookup;
}

erlang::NodeOptions node_access(const NodeCredentials& credentials, const std::string& node) {
    if (erlang::is_port_owner(node)) {
        return {
            .node = node, .cookie = {}, .interrupt = throw_if_interrupted, .through_port = true};
    }
    return {.node = node,
            .cookie = erlang::find_cookie(credentials.cookie_file),
            .long_names = credentials.long_names,
            .tls = tls_options(credentials),
            .interrupt = throw_if_interrupted,
            .lookup = host_lookup(),
            .through_port = true};
}

std::optional<erlang::NodeOptions> local_node_access(const NodeCredentials& credentials,
                                                     const std::string& node) {
    if (erlang::is_port_owner(node)) {
        return node_access(credentials, node);
    }
    // A command is not to hang because a node does.
    constexpr std::chrono::milliseconds patience{2000};
    const auto at = std::min(node.find('@'), node.size());
    const auto host = node.substr(std::min(at + 1, node.size()));
    if (!host.empty() && !is_this_host(host)) {
        return std::nullopt;
    }
    const auto port =
        erlang::epmd_port_of(node.substr(0, at), "localhost", erlang::loopback_addresses(),
                             erlang::Clock::now() + patience, throw_if_interrupted);
    auto access = node_access(credentials, node);
    access.loopback_port = port;
    access.timeout = patience;
    return access;
}

}  // namespace hot_backup
