#include "sidecar/restore/configuration_copies.hpp"

#include <algorithm>

namespace hot_backup {

std::map<std::filesystem::path, FileEntry> configuration_copies(
    const std::vector<FileEntry>& files) {
    const auto find_entry = [&](const std::string& path) {
        return std::ranges::find(files, path, &FileEntry::path);
    };
    std::filesystem::path main_file = "/etc/rabbitmq/rabbitmq.conf";
    if (const auto entry = find_entry("configuration/rabbitmq.conf");
        entry != files.end() && entry->origin) {
        main_file = entry->origin->path;
    }
    const std::string root = "configuration/named";
    const auto prefix = root + main_file.lexically_normal().remove_filename().string();

    std::map<std::filesystem::path, FileEntry> copies;
    for (const auto& file : files) {
        if (!file.path.starts_with(prefix)) {
            continue;
        }
        const auto relative = file.path.substr(prefix.size());
        const auto path = "configuration/" + relative;
        const bool is_taken =
            find_entry(path) != files.end() || (path + '/').starts_with(root + '/');
        if (is_path_in_backup(path) && !is_taken) {
            copies.emplace(relative, file);
        }
    }
    return copies;
}

}  // namespace hot_backup
