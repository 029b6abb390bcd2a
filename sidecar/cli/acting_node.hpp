// Acting node: determines whose backups a command means when the operator names no source.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

// The plugin's node, or the local node if it uses the repository. Of a local node that is down,
// only the name is known. On any other machine the result matches every backup.
NodeState acting_node(const Repository& repository, const std::vector<BackupOrigin>& origins,
                      const std::optional<NodeState>& from_plugin);

}  // namespace hot_backup
