// Startup paths: the files and storage directories that a node's settings name. A backup records
// those that cannot be derived from its configuration files, such as the arguments of Erlang flags.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The record's name in a backup's configuration/. Each line is "SETTING = PATH".
inline constexpr std::string_view startup_paths_file = "hot_backup_paths";

struct StartupPath {
    std::string setting;  // or a storage role
    std::filesystem::path path;
};

std::string format_startup_paths(const std::vector<StartupPath>& paths);
std::vector<StartupPath> parse_startup_paths(const std::string& text);

// By role: "quorum", "quorum_wal", "stream" or "feature_flags".
using StoragePaths = std::map<std::string, std::filesystem::path>;

// The user-facing name of a role's setting. Empty for an unknown role.
std::string_view storage_setting(std::string_view role);

// The literal absolute paths that these texts set.
StoragePaths configured_storage(const std::string& rabbitmq_conf,
                                const std::string& advanced_config, const std::string& env_script);
// The same for the configuration files of this machine, as far as they are readable.
StoragePaths machine_storage();

// Removes the lines that begin with `marker`.
std::string without_comment_lines(const std::string& text, char marker);

}  // namespace hot_backup
