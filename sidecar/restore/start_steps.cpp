#include "sidecar/restore/start_steps.hpp"

#include "erlang_port/tcp.hpp"
#include "sidecar/base/program_path.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/broker/shell_variables.hpp"
#include "sidecar/rabbitmq/node_name.hpp"
#include "sidecar/restore/startup_check.hpp"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>

namespace hot_backup {
namespace {

constexpr const char* service_user = "rabbitmq";
constexpr const char* environment_file = "/etc/rabbitmq/rabbitmq-env.conf";

bool has_long_name(const RestoredNode& node) {
    return host_of(node.node).contains('.');
}

std::string this_host() {
    std::array<char, 256> name{};
    ::gethostname(name.data(), name.size() - 1);
    return name.data();
}

// Whether the name resolves to this machine, so that the node can listen under it.
bool leads_here(const std::string& host) {
    try {
        return std::ranges::any_of(erlang::resolve_host(host, host_lookup()),
                                   erlang::is_local_address);
    } catch (const Error&) {
        return false;
    }
}

// The node that RabbitMQ's service starts on this machine, according to its environment file. Shell
// expressions are not evaluated, so they count as different values.
class Service {
public:
    std::string setting(const std::string& name) const { return assigned(script_, name); }

    bool has_long_names() const { return setting("USE_LONGNAME") == "true"; }

    std::string node() const {
        const auto name = setting("NODENAME");
        if (name.contains('@')) {
            return name;
        }
        const auto host = this_host();
        return (name.empty() ? "rabbit" : name) + "@" +
               (has_long_names() ? host : host.substr(0, host.find('.')));
    }

    // Of a node of that name.
    Path base() const {
        const auto base = setting("MNESIA_BASE");
        return base.empty() ? "/var/lib/rabbitmq/mnesia" : base;
    }
    Path data_directory(const std::string& node) const {
        const auto directory = setting("MNESIA_DIR");
        return directory.empty() ? base() / node : Path(directory);
    }

private:
    std::string script_ = read_optional_file(environment_file).value_or("");
};

std::string append(const std::string& line, const std::string& file) {
    return "echo " + shell_word(line) + " >> " + file;
}

// Adds the steps that configure the service to start this node.
void configure(const RestoredNode& node, const Service& service, std::vector<std::string>& steps) {
    const auto set = [&](const std::string& name, const std::string& value) {
        steps.push_back(append(name + "=" + shell_word(value), environment_file));
    };
    if (has_long_name(node) && !service.has_long_names()) {
        set("USE_LONGNAME", "true");
    }
    if (service.node() != node.node) {
        set("NODENAME", node.node);
    }
    if (service.data_directory(node.node) != node.data_directory) {
        set("MNESIA_DIR", node.data_directory);
    }
    if (node.feature_flags &&
        *node.feature_flags != service.base() / (node.node + "-feature_flags")) {
        set("FEATURE_FLAGS_FILE", *node.feature_flags);
    }
}

// Whether the user can own files here: an unprivileged container may map only a few UIDs.
bool is_mapped(uid_t user) {
    std::ifstream ranges("/proc/self/uid_map");
    std::uint64_t first = 0;
    std::uint64_t outside = 0;
    std::uint64_t count = 0;
    while (ranges >> first >> outside >> count) {
        if (user >= first && user - first < count) {
            return true;
        }
    }
    return false;
}

// RabbitMQ's packages run it as a user of its own, whoever starts it.
void give_to_service(const RestoredNode& node, std::vector<std::string>& steps) {
    const passwd* user = ::getpwnam(service_user);
    struct stat status {};
    if (user == nullptr || !node.moved_aside.empty() ||
        ::stat(node.data_directory.c_str(), &status) != 0 || status.st_uid == user->pw_uid) {
        return;
    }
    std::string command = "chown -R rabbitmq: " + shell_word(node.data_directory);
    if (node.feature_flags) {
        command += " " + shell_word(*node.feature_flags);
    }
    for (const MovedPart& part : node.separate_parts) {
        command += part.to == node.feature_flags ? "" : " " + shell_word(part.to);
    }
    steps.push_back(command);
}

}  // namespace

std::vector<std::pair<std::string, std::string>> environment_of(const RestoredNode& node) {
    std::vector<std::pair<std::string, std::string>> environment{
        {"RABBITMQ_NODENAME", node.node}, {"RABBITMQ_MNESIA_DIR", node.data_directory}};
    if (has_long_name(node)) {
        environment.emplace_back("RABBITMQ_USE_LONGNAME", "true");
    }
    if (node.feature_flags) {
        environment.emplace_back("RABBITMQ_FEATURE_FLAGS_FILE", *node.feature_flags);
    }
    for (const MovedPart& part : node.parts_with_settings()) {
        if (part.role == "quorum") {
            environment.emplace_back("RABBITMQ_QUORUM_DIR", part.to);
        } else if (part.role == "stream") {
            environment.emplace_back("RABBITMQ_STREAM_DIR", part.to);
        } else if (part.role == "quorum_wal") {
            environment.emplace_back("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS",
                                     "-ra wal_data_dir \"" + part.to.string() + "\"");
        }
    }
    return environment;
}

std::optional<std::string> service_owner(const Path& target) {
    const Path directory = std::filesystem::absolute(target).lexically_normal();
    const passwd* user = ::getpwnam(service_user);
    struct stat status {};
    if (::geteuid() != 0 || user == nullptr || !is_mapped(user->pw_uid) ||
        ::stat(directory.c_str(), &status) == 0 ||
        ::stat(directory.parent_path().c_str(), &status) != 0 || status.st_uid != 0) {
        return std::nullopt;
    }
    return service_user;
}

StartSteps start_steps(const RestoredNode& node) {
    StartSteps steps;
    give_to_service(node, steps.before);
    const std::string host(host_of(node.node));
    if (!leads_here(host)) {
        steps.before.push_back(append("127.0.1.1 " + host, "/etc/hosts"));
    }
    const Service service;
    if (node.moved_parts.empty() && !lacks_wal_setting(node, machine_storage()) &&
        (node.data_directory == node.original_data_directory ||
         node.data_directory == service.data_directory(node.node))) {
        configure(node, service, steps.before);
        steps.has_unknown_service = !is_in_path("systemctl");
        steps.command = {steps.has_unknown_service ? "rabbitmq-server"
                                                   : "systemctl start rabbitmq-server"};
        return steps;
    }
    for (const auto& [name, value] : environment_of(node)) {
        steps.command.push_back(name + "=" + shell_word(value) + " \\");
        steps.environment += name + "=" + shell_word(value) + " ";
    }
    steps.command.emplace_back("rabbitmq-server");
    return steps;
}

std::string recovery_command(const RestoredNode& node, const std::vector<std::string>& lost) {
    std::string command = "rabbitmq-hot-backup recover-cluster --node " + shell_word(node.node);
    if (has_long_name(node)) {
        command += " --longnames";
    }
    for (const auto& name : lost) {
        command += " --lost " + shell_word(name);
    }
    return command;
}

}  // namespace hot_backup
