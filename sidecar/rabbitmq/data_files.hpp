// Data files: what the plugin and the program keep inside a node's data directory.
// rabbit_hot_backup_data_files explains their location, and moves them there at each boot.
#pragma once

#include <array>
#include <string>
#include <string_view>

namespace hot_backup {

// Relative to the data directory. Versions up to 1.3.0 use the data directory itself.
inline constexpr std::string_view data_files_directory = "rabbitmq_metadata";

// What a node restore leaves for the node's first start: transfer/restore/pending_files.hpp.
inline constexpr std::string_view pending_directory = "hot_backup_pending";
// In that directory: the shovels and upstreams that the plugin removes before they start.
inline constexpr std::string_view held_links_file = "links.json";

inline std::string data_file_path(std::string_view name) {
    return std::string(data_files_directory) + '/' + std::string(name);
}

// Both locations. The old one is first: a file that has not been moved yet is the newer one.
inline std::array<std::string, 2> data_file_paths(std::string_view name) {
    return {std::string(name), data_file_path(name)};
}

}  // namespace hot_backup
