// Cluster `create`: one backup of all nodes, when the node is a member of a cluster.
//
// The node's plugin coordinates it, and each node's own program writes its part. This command only
// requests the backup, shows its progress, and cancels it when interrupted.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

// The nodes that the backup may lack. None: any, but then the exit status reports the gap.
using AllowedMissing = std::optional<std::vector<std::string>>;

ExitCode create_cluster_command(const erlang::NodeOptions& node, Broker& broker,
                                const BackupRequest& request, const AllowedMissing& allowed,
                                Output& output);

}  // namespace hot_backup
