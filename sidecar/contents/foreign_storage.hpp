// Foreign storage: warnings about messages that may be stored where the queue readers cannot see
// them.
#pragma once

#include "sidecar/repository/format/manifest.hpp"

#include <optional>
#include <span>
#include <string>

namespace hot_backup {

std::optional<std::string> unknown_files_warning(std::span<const FileEntry> files);
std::optional<std::string> tiered_streams_warning(const Summary& summary);

}  // namespace hot_backup
