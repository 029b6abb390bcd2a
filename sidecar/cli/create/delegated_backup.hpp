// `create` where the nodes talk TLS: there processes of the node carry its messages, and none runs
// while it stands still. So its own program makes the backup, which talks to it through a pipe.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/backup/backup.hpp"
#include "sidecar/cli/arguments.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// Has the node back itself up into `repository`, a directory of its machine, and waits for the end.
// Error as of back_up(). Interrupted, the backup is cancelled.
BackupResult delegate_backup(const erlang::NodeOptions& node, const Arguments& arguments,
                             const std::string& repository, const ProgressListener& listener);

}  // namespace hot_backup
