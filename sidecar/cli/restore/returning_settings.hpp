// Returning settings: prints the backup settings that a node restore brings back. Those that were
// set at runtime are in the node's data directory, and apply as soon as it starts.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

// Also where they differ from those of the node's newest backup. Unreadable settings are no error.
void report_returning_settings(const Repository& repository, const BackupOrigin& restored,
                               Output& output);

}  // namespace hot_backup
