#include "sidecar/restore/startup_paths.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/shell_variables.hpp"

#include <algorithm>
#include <array>
#include <sstream>

namespace hot_backup {
namespace {

struct StorageRole {
    std::string_view role;
    std::string_view description;
    const char* application;
    const char* key;
    const char* conf_key;  // null: there is none
    const char* variable;
};

constexpr auto storage_roles = std::to_array<StorageRole>({
    {"quorum", "raft.data_dir or RABBITMQ_QUORUM_DIR", "ra", "data_dir", "raft.data_dir",
     "QUORUM_DIR"},
    {"quorum_wal", "wal_data_dir", "ra", "wal_data_dir", nullptr, nullptr},
    {"stream", "stream.data_dir or RABBITMQ_STREAM_DIR", "osiris", "data_dir", "stream.data_dir",
     "STREAM_DIR"},
    {"feature_flags", "RABBITMQ_FEATURE_FLAGS_FILE", "rabbit", "feature_flags_file", nullptr,
     "FEATURE_FLAGS_FILE"},
});

std::string last_capture(const std::string& expression, const std::string& text) {
    const auto matches = Pattern(expression, {}).find_all(text);
    return matches.empty() ? std::string() : matches.back()[1];
}

}  // namespace

std::string format_startup_paths(const std::vector<StartupPath>& paths) {
    std::string text = "# Recorded by rabbitmq-hot-backup. RabbitMQ does not read this file.\n";
    for (const auto& [setting, path] : paths) {
        text += setting + " = " + path.string() + '\n';
    }
    return text;
}

std::vector<StartupPath> parse_startup_paths(const std::string& text) {
    std::vector<StartupPath> paths;
    for (const auto& match : Pattern(R"((?m)^(\S+) = (/.*)$)", {}).find_all(text)) {
        paths.push_back({match[1], match[2]});
    }
    return paths;
}

std::string_view storage_setting(std::string_view role) {
    const auto* found = std::ranges::find(storage_roles, role, &StorageRole::role);
    return found == storage_roles.end() ? std::string_view() : found->description;
}

StoragePaths configured_storage(const std::string& rabbitmq_conf,
                                const std::string& advanced_config, const std::string& env_script) {
    const auto terms = without_comment_lines(advanced_config, '%');
    const auto script = without_comment_lines(env_script, '#');
    StoragePaths paths;
    for (const auto& each : storage_roles) {
        const std::string application = each.application;
        const auto as_flag = "-" + application + R"(\s+)" + each.key + R"(\s+[\\"']+([^\\"']+))";
        const auto as_term = R"(\{\s*)" + application + R"(\s*,\s*\[[^\]]*?\{\s*)" + each.key +
                             R"(\s*,\s*(?:<<)?["']([^"']+))";
        // In ascending order of precedence.
        for (const std::string& value :
             {last_capture(as_flag, script),
              each.variable != nullptr ? assigned(script, each.variable) : "",
              each.conf_key != nullptr ? value_in_settings(rabbitmq_conf, each.conf_key) : "",
              last_capture(as_term, terms)}) {
            if (value.starts_with('/') && !value.contains('$')) {
                paths[std::string(each.role)] = value;
            }
        }
    }
    return paths;
}

StoragePaths machine_storage() {
    const auto configured = configured_repository();
    return configured_storage(configured.rabbitmq_conf, configured.advanced_config,
                              environment_script());
}

std::string without_comment_lines(const std::string& text, char marker) {
    std::string result;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        result += trimmed(line).starts_with(marker) ? "" : line + '\n';
    }
    return result;
}

}  // namespace hot_backup
