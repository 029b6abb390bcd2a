#include "sidecar/broker/configured_node.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/pattern.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/shell_variables.hpp"

#include <netdb.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <memory>

namespace hot_backup {
namespace {

std::string kernel_host_name() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "localhost";
}

std::string without_domain(const std::string& host) {
    return host.substr(0, host.find('.'));
}

std::string with_domain(const std::string& host) {
    if (host.contains('.')) {
        return host;
    }
    addrinfo hints{};
    hints.ai_flags = AI_CANONNAME;
    addrinfo* found = nullptr;
    if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) {
        return host;
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
    return found->ai_canonname != nullptr ? found->ai_canonname : host;
}

// Cached, because a name server may be slow.
std::string long_host_name() {
    static const auto name = with_domain(kernel_host_name());
    return name;
}

std::string hostname_output(const std::string& option) {
    if (option == "-f" || option == "--fqdn") {
        return long_host_name();
    }
    return option.empty() ? kernel_host_name() : without_domain(kernel_host_name());
}

// Drops comment lines, replaces the calls of `hostname`, and defines $HOSTNAME as Bash does.
std::string with_host_names(const std::string& text) {
    std::string script;
    for (const auto& line : Pattern(R"((?m)^(?!\h*#).*\n?)", {}).find_all(text)) {
        script += line[0];
    }
    const Pattern call(R"((?:\$\(|`)\h*(?:\S*/bin/)?hostname\h*(-s|--short|-f|--fqdn)?\h*[)`])",
                       {});
    for (const auto& match : call.find_all(script)) {
        script.replace(script.find(match[0]), match[0].size(), hostname_output(match[1]));
    }
    return "HOSTNAME=" + environment_value("HOSTNAME").value_or(kernel_host_name()) + '\n' + script;
}

bool is_evaluated_name(const std::string& part) {
    return !part.empty() && !part.starts_with('.') && part.find_first_of("$`") == std::string::npos;
}

}  // namespace

std::string configured_node(const std::string& script) {
    auto variables = shell_variables(with_host_names(script));
    const auto setting = [&](const std::string& variable) {
        const auto prefixed = "RABBITMQ_" + variable;
        const auto in_script = variables[variables[prefixed].empty() ? variable : prefixed];
        return environment_value(prefixed.c_str()).value_or(in_script);
    };
    const auto choice = to_ascii_lower(setting("USE_LONGNAME"));
    const bool has_long_name = choice == "true" || choice == "yes" || choice == "1";
    if (const auto given = environment_value("RABBITMQ_NODENAME"); given && !has_long_name) {
        return *given;  // if it has no host, --longnames decides
    }
    const auto node = setting("NODENAME");
    const auto at = node.find('@');
    const auto name = node.substr(0, at);
    auto host = at == std::string::npos ? std::string() : node.substr(at + 1);
    if (!is_evaluated_name(host)) {
        host = has_long_name ? long_host_name() : without_domain(kernel_host_name());
    }
    return (is_evaluated_name(name) ? name : "rabbit") + '@' + host;
}

std::string with_default_host(const std::string& node) {
    const bool has_host = node.contains('@');
    return has_host ? node : node + '@' + without_domain(kernel_host_name());
}

bool is_this_host(const std::string& host) {
    return host == "localhost" || without_domain(host) == without_domain(kernel_host_name());
}

void adopt_epmd_port() {
    constexpr const char* variable = "ERL_EPMD_PORT";
    if (environment_value(variable)) {
        return;
    }
    if (const auto port = shell_variables(environment_script())[variable]; !port.empty()) {
        ::setenv(variable, port.c_str(), 1);
    }
}

}  // namespace hot_backup
