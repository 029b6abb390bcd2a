#include "sidecar/restore/startup_check.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"

#include <utility>

namespace hot_backup {
namespace {

// The plugins of RabbitMQ 3.8 to 4.3, and this one.
constexpr std::string_view bundled_plugins =
    "^(oauth2_client|rabbitmq_(amqp1_0|auth_backend_(cache|http|internal_loopback|ldap|oauth2)|"
    "auth_mechanism_ssl|aws|(consistent_hash|event|jms_topic|random|recent_history)_exchange|"
    "(exchange|queue)_federation|(federation|shovel|stream)(_common|_management|_prometheus)?|"
    "hot_backup|management(_agent)?|mqtt|peer_discovery_(aws|common|consul|etcd|k8s)|prometheus|"
    "sharding|stomp|top|tracing|trust_store|web_dispatch|web_(mqtt|stomp)(_examples)?))$";

std::optional<Path> explicit_location(const RestoredNode& node, const std::string& role) {
    for (const auto& part : node.parts_with_settings()) {
        if (part.role == role) {
            return part.to;
        }
    }
    return std::nullopt;
}

Path restored_location(const RestoredNode& node, const std::string& role) {
    if (const auto location = explicit_location(node, role)) {
        return *location;
    }
    if (role == "quorum_wal") {
        return restored_location(node, "quorum") / node.node;
    }
    return role == "feature_flags" && node.feature_flags ? *node.feature_flags
                                                         : node.data_directory / role;
}

bool leads_to_restored(const RestoredNode& node, const std::string& role, const Path& path) {
    std::error_code error;
    const auto leads_to = [&](const std::string& other) {
        const Path location = restored_location(node, other);
        return path == location || std::filesystem::equivalent(path, location, error);
    };
    if (leads_to(role)) {
        return true;
    }
    // A directory within another one is restored with it.
    return !explicit_location(node, role) &&
           ((role == "quorum_wal" && leads_to("quorum")) ||
            (is_within(path.native(), node.data_directory.native()) &&
             std::filesystem::exists(path, error)));
}

std::string wrong_storage_warning(const RestoredNode& node, const std::string& whose,
                                  const std::string& role, const Path& path) {
    return whose + " sets " + std::string(storage_setting(role)) + " to " + path.string() +
           ", which does not have the restored files. Set it to " +
           restored_location(node, role).string() +
           " before you start the restored node, or it runs on missing, newer or another node's "
           "data";
}

}  // namespace

StoragePaths backed_up_storage(const RestoredNode& node) {
    const auto text_of = [&](std::string_view name) {
        return node.configuration ? read_optional_file(*node.configuration / name).value_or("")
                                  : "";
    };
    // Backups of 1.0.0 have no record of the paths.
    auto paths = configured_storage("", text_of("advanced.config"), "");
    for (const auto& part : node.moved_parts) {
        paths.emplace(part.role, part.from);
    }
    for (const auto& [setting, path] : parse_startup_paths(text_of(startup_paths_file))) {
        if (!storage_setting(setting).empty()) {
            paths[setting] = path;
        }
    }
    return paths;
}

bool lacks_wal_setting(const RestoredNode& node, const StoragePaths& machine) {
    const auto wal = machine.find("quorum_wal");
    return explicit_location(node, "quorum_wal") &&
           (wal == machine.end() || !leads_to_restored(node, wal->first, wal->second));
}

std::vector<std::string> storage_warnings(const RestoredNode& node, const StoragePaths& machine) {
    std::vector<std::string> warnings;
    std::map<std::string, Path> reported;
    for (const auto& [whose, paths] :
         {std::pair{"this machine's configuration", machine},
          std::pair{"the backup's configuration", backed_up_storage(node)}}) {
        for (const auto& [role, path] : paths) {
            if (!leads_to_restored(node, role, path) &&
                std::exchange(reported[role], path) != path) {
                warnings.push_back(wrong_storage_warning(node, whose, role, path));
            }
        }
    }
    if (lacks_wal_setting(node, machine) && !reported.contains("quorum_wal")) {
        warnings.push_back("the node must start with wal_data_dir set to " +
                           restored_location(node, "quorum_wal").string() +
                           ", or its quorum queues lose messages. This machine's configuration "
                           "files do not set it: restore the node's configuration and flags first, "
                           "or use the printed command");
    }
    return warnings;
}

std::optional<std::string> plugins_warning(const std::vector<PluginVersion>& plugins) {
    const Pattern bundled(bundled_plugins, {});
    std::vector<std::string> names;
    for (const auto& plugin : plugins) {
        if (!bundled.matches(plugin.name)) {
            names.push_back(plugin.name + ' ' + plugin.version);
        }
    }
    if (names.empty()) {
        return std::nullopt;
    }
    return "the node needs plugins that are neither part of RabbitMQ nor in the backup: " +
           joined(names, ", ") + ". Make sure that they are installed before you start it";
}

}  // namespace hot_backup
