#include "sidecar/setup/setup_survey.hpp"

#include "sidecar/broker/local_settings.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/diagnostics/check_settings.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/encryption/key_source.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<std::string> written_storage_settings(const SettingsFiles& files) {
    std::vector<std::string> names;
    const auto add_if_written = [&](const setting_table::Setting& setting) {
        const std::string name = setting.in_settings;
        const auto value = value_in_files(files, name, setting.in_terms);
        if (!value.empty() && value != "none" && value != "false") {
            names.push_back(without_plugin_prefix(name));
        }
    };
    add_if_written(setting_table::encryption_key_file);
    add_if_written(setting_table::copy_encryption_key_file);
    std::ranges::for_each(setting_table::store_settings, add_if_written);
    return names;
}

std::string written_key_name(const SettingsFiles& files, const setting_table::Setting& setting) {
    const auto path = value_in_files(files, setting.in_settings, setting.in_terms);
    std::error_code error;
    if (!std::filesystem::is_regular_file(path, error)) {
        return {};
    }
    try {
        return key_name(read_key_file(path));
    } catch (const Error&) {
        return {};
    }
}

std::string path_without_links(const Path& path) {
    std::error_code error;
    const auto resolved = std::filesystem::weakly_canonical(path, error);
    return error ? path.string() : resolved.string();
}

}  // namespace

Json survey_machine(NodeInquiry& node, const std::vector<std::string>& locations) {
    const auto directories = node.limits().value_or(NodeLimits()).directories;
    std::vector<std::string> inside;
    for (const auto& location : locations) {
        const auto contains_it = [&](const Path& directory) {
            return is_within(path_without_links(location), path_without_links(directory));
        };
        if (location.starts_with('/') && std::ranges::any_of(directories, contains_it)) {
            inside.push_back(location);
        }
    }
    const auto files = find_settings_files(&node);
    const SettingValues keys{
        {local_key_name, written_key_name(files, setting_table::encryption_key_file)},
        {copy_key_name, written_key_name(files, setting_table::copy_encryption_key_file)}};
    return {{"written", written_storage_settings(files)},
            {"written_keys", keys},
            {"in_data_directory", inside}};
}

}  // namespace hot_backup
