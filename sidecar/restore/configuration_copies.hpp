// Configuration copies: a backup has referenced files, such as definitions.json, under their
// absolute paths. Those from the directory of rabbitmq.conf are also restored beside that file, so
// that copying the directory gives a node that boots.
#pragma once

#include "sidecar/repository/format/file_entry.hpp"

#include <filesystem>
#include <map>
#include <vector>

namespace hot_backup {

// Selects from a backup's configuration files. The keys are relative to the restored configuration.
std::map<std::filesystem::path, FileEntry> configuration_copies(
    const std::vector<FileEntry>& files);

}  // namespace hot_backup
