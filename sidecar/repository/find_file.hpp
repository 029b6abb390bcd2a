// Finds one file of a backup, without keeping the others in memory.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Nothing if the backup lacks it. Throws like ManifestReader.
std::optional<FileEntry> find_optional_file(const Repository& repository,
                                            std::string_view backup_id, std::string_view path);

}  // namespace hot_backup
