#include "sidecar/broker/node_access.hpp"

#include "erlang_port/epmd.hpp"
#include "erlang_port/shared_port.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/file_text.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/configured_node.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/cookie_candidates.hpp"
#include "sidecar/broker/distribution_settings.hpp"
#include "sidecar/broker/inetrc.hpp"
#include "sidecar/broker/tls_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A command is not to hang because a node does.
constexpr std::chrono::milliseconds local_node_timeout{2000};

// Everything but the cookie.
erlang::NodeOptions distribution_options(const NodeCredentials& credentials,
                                         const std::string& node) {
    return {.node = node,
            .cookie = {},
            .long_names = credentials.long_names,
            .tls = tls_options(credentials),
            .interrupt = throw_if_interrupted,
            .lookup = host_lookup(),
            .through_port = true};
}

// Any other failure is left to the caller's own connection to report.
bool rejects_cookie(erlang::NodeOptions access) {
    access.timeout = local_node_timeout;
    try {
        const erlang::NodeConnection connection(access);
        return false;
    } catch (const Error& error) {
        throw_if_interrupted();
        return error.cause() == ErrorCause::cookie;
    }
}

// Connects only if there is a choice.
erlang::NodeOptions with_accepted_cookie(erlang::NodeOptions access,
                                         const std::vector<std::string>& cookies) {
    for (const auto& cookie : cookies) {
        access.cookie = cookie;
        if (cookie == cookies.back() || !rejects_cookie(access)) {
            break;
        }
    }
    return access;
}

// Whether the configured node runs here under another host name, or under an address. Other nodes
// are not considered, so that the hosts in a backup cause no query to a name server.
bool runs_under_alias(const std::string& name, const std::string& host) {
    try {
        return name + '@' + host == configured_node(environment_script()) &&
               erlang::is_registered(name, "localhost", erlang::loopback_addresses(),
                                     erlang::Clock::now() + local_node_timeout,
                                     throw_if_interrupted) &&
               std::ranges::any_of(erlang::resolve_host(host, host_lookup()),
                                   erlang::is_local_address);
    } catch (const Error&) {
        throw_if_interrupted();
        return false;
    }
}

bool listens_on_loopback(std::uint16_t port, const erlang::NodeOptions& access) {
    const erlang::Patience patience{erlang::Clock::now() + access.timeout, access.interrupt};
    return erlang::TcpSocket().connect({erlang::loopback_addresses(access.lookup), port},
                                       patience) == 0;
}

}  // namespace

std::optional<erlang::TlsOptions> tls_options(const NodeCredentials& credentials) {
    const auto settings = credentials.tls_file
                              ? DistributionSettings{.tls = !credentials.tls_file->empty(),
                                                     .tls_file = *credentials.tls_file}
                              : distribution_settings(environment_script());
    if (!settings.tls) {
        return std::nullopt;
    }
    const auto& file = settings.tls_file;
    const auto code = credentials.tls_file ? ErrorCode::usage : ErrorCode::unreachable;
    const auto text = text_of_file(file);
    if (!file.empty() && text.empty()) {
        throw Error(code, file + " cannot be read",
                    "The nodes use TLS distribution. Pass their -ssl_dist_optfile with --tls FILE, "
                    "and run the command as a user who can read it: root or rabbitmq.");
    }
    try {
        return client_tls_options(text, settings.tls_flags);
    } catch (const Error& error) {
        const auto source = file.empty() ? "-ssl_dist_opt" : file;
        throw Error(code, "cannot use the TLS options of " + source + ": " + error.what(),
                    error.hint());
    }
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
    const auto cookies = cookie_candidates(credentials.cookie_file);
    return with_accepted_cookie(distribution_options(credentials, node), cookies);
}

std::optional<erlang::NodeOptions> local_node_access(const NodeCredentials& credentials,
                                                     const std::string& node) {
    if (erlang::is_port_owner(node)) {
        return node_access(credentials, node);
    }
    const auto at = std::min(node.find('@'), node.size());
    const auto name = node.substr(0, at);
    const auto host = node.substr(std::min(at + 1, node.size()));
    if (!host.empty() && !is_this_host(host) && !runs_under_alias(name, host)) {
        return std::nullopt;
    }
    // epmd always listens on loopback, but inet_dist_use_interface may keep the node from it.
    const auto port =
        erlang::epmd_port_of(name, "localhost", erlang::loopback_addresses(),
                             erlang::Clock::now() + local_node_timeout, throw_if_interrupted);
    auto access = distribution_options(credentials, node);
    access.timeout = local_node_timeout;
    if (listens_on_loopback(port, access)) {
        access.loopback_port = port;
    }
    return with_accepted_cookie(std::move(access), cookie_candidates(credentials.cookie_file));
}

std::vector<std::string> possible_local_brokers() {
    auto names =
        erlang::local_node_names(erlang::Clock::now() + local_node_timeout, throw_if_interrupted);
    std::erase_if(names, [](const std::string& name) { return name.starts_with("rabbitmqcli"); });
    return names;
}

}  // namespace hot_backup
