// Shared lists: successive backups have most file lists in common, and parsing those is most of the
// work of opening one. So a table reuses the lists of all tables that are still in use.
#pragma once

#include "sidecar/repository/format/manifest.hpp"

namespace hot_backup {

// As ManifestReader::read_table(). Thread-safe.
FileTable read_sharing_lists(ManifestReader manifest);

}  // namespace hot_backup
