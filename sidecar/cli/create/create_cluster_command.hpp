// Cluster `create`: one backup of all nodes, when the node is a member of a cluster.
//
// The node's plugin coordinates it, and each node's own program writes its part. This command only
// requests the backup, shows its progress, and cancels it when interrupted.
#pragma once

#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

ExitCode create_cluster_command(Broker& broker, const BackupRequest& request,
                                const std::vector<std::string>& allow_missing, Output& output);

}  // namespace hot_backup
