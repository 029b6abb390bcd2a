#include "sidecar/broker/node_access.hpp"

#include "erlang_port/cookie.hpp"
#include "erlang_port/epmd.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/rabbitmq/erlang_text.hpp"

#include <array>
#include <fstream>
#include <iterator>
#include <map>
#include <sstream>

#include <arpa/inet.h>
#include <unistd.h>

namespace hot_backup {
namespace {

constexpr auto erlang_argument_variables = {
    "RABBITMQ_CTL_ERL_ARGS", "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "RABBITMQ_SERVER_ERL_ARGS"};

std::string content_of(const std::string& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
}

// The script without what it has commented out.
std::string active_lines(const std::string& script) {
    std::string active;
    std::istringstream lines(script);
    for (std::string line; std::getline(lines, line);) {
        const auto first = line.find_first_not_of(" \t");
        if (first != std::string::npos && line[first] != '#') {
            active += line + "\n";
        }
    }
    return active;
}

std::string configured_tls_file() {
    for (const char* variable : erlang_argument_variables) {
        if (const auto file = tls_file_in(environment_value(variable).value_or(""));
            !file.empty()) {
            return file;
        }
    }
    return tls_file_in(active_lines(environment_script()));
}

bool is_this_host(const std::string& host) {
    std::array<char, 256> own{};
    ::gethostname(own.data(), own.size() - 1);
    const std::string name(own.data());
    const auto short_name = name.substr(0, name.find('.'));
    return host == "localhost" || host == name || host.substr(0, host.find('.')) == short_name;
}

}  // namespace

std::string tls_file_in(std::string_view script) {
    constexpr std::string_view option = "-ssl_dist_optfile";
    constexpr std::string_view blanks = " \t\r\n\\\"'";
    const auto at = script.find(option);
    if (at == std::string_view::npos || script.find("inet_tls") == std::string_view::npos) {
        return {};
    }
    script.remove_prefix(at + option.size());
    script.remove_prefix(std::min(script.find_first_not_of(blanks), script.size()));
    return std::string(script.substr(0, script.find_first_of(blanks)));
}

erlang::TlsOptions parse_tls_options(std::string_view erlang_text) {
    // {client, [{certfile, "..."}, ...]}, and the same for `server`.
    std::map<std::string_view, std::map<std::string_view, std::string>> sides;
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
            sides[side][key] = value.string.value_or(std::string(value.text));
        }
    }
    auto& client = sides["client"];
    // Many name the node's own certificate once, for the server's side.
    auto& owner = client.contains("certfile") ? client : sides["server"];
    return {.certificate = owner["certfile"],
            .key = owner["keyfile"],
            .password = owner["password"],
            .authorities = client["verify"] == "verify_peer" ? client["cacertfile"] : ""};
}

std::optional<erlang::TlsOptions> tls_options(const NodeCredentials& credentials) {
    const auto file = credentials.tls_file.value_or(configured_tls_file());
    if (file.empty()) {
        return std::nullopt;
    }
    const auto text = content_of(file);
    if (text.find("certfile") == std::string::npos) {
        throw Error(credentials.tls_file ? ErrorCode::usage : ErrorCode::unreachable,
                    file + (text.empty() ? " cannot be read" : " names no certificate"),
                    "The nodes use TLS distribution. Pass their -ssl_dist_optfile with --tls FILE, "
                    "and run the command as a user who can read it: root or rabbitmq.");
    }
    return parse_tls_options(text);
}

erlang::NodeOptions node_access(const NodeCredentials& credentials, const std::string& node) {
    return {.node = node,
            .cookie = erlang::find_cookie(credentials.cookie_file),
            .long_names = credentials.long_names,
            .tls = tls_options(credentials),
            .interrupt = throw_if_interrupted};
}

std::optional<erlang::NodeOptions> local_node_access(const NodeCredentials& credentials,
                                                     const std::string& node) {
    // A command is not to hang because a node does.
    constexpr std::chrono::milliseconds patience{2000};
    const auto at = std::min(node.find('@'), node.size());
    const auto host = node.substr(std::min(at + 1, node.size()));
    if (!host.empty() && !is_this_host(host)) {
        return std::nullopt;
    }
    const auto port =
        erlang::epmd_port_of(node.substr(0, at), "localhost", {htonl(INADDR_LOOPBACK)},
                             erlang::Clock::now() + patience, throw_if_interrupted);
    auto access = node_access(credentials, node);
    access.loopback_port = port;
    access.timeout = patience;
    return access;
}

}  // namespace hot_backup
