// Configuration files: stores the node's configuration in a backup. docs/internals/format.md,
// "Files of a backup".
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// Which of the files that the configuration names are stored with it. `definitions` includes
// further configuration files.
enum class NamedFiles { none, definitions, all };

// Stores the node's configuration files and the files that they reference. An unreadable file is
// only a warning, because the rest of the backup is still useful. `node` adds the paths that only
// the running node knows. The cookie and storage credentials are stored only in an encrypted
// repository, or with NamedFiles::all.
void write_configuration(BackupWriter& writer, const std::vector<ConfigurationFile>& files,
                         NamedFiles wanted, std::vector<std::string>& warnings,
                         const NodeDescription& node = {});

}  // namespace hot_backup
