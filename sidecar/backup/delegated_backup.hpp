// Delegated backup: `create` for nodes that use TLS distribution. Their connections are served by
// Erlang processes, which do not run during the pause. So the node's own program, which is
// connected through a pipe, creates the backup. Readers of the message log request theirs likewise.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/backup/backup.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// Encodes a request for the plugin. `scope` is the option that selects the nodes. An empty
// repository means each node's own.
erlang::Map backup_job_options(const BackupRequest& request,
                               std::pair<std::string_view, erlang::Term> scope);

// Has the node back itself up into `request.repository` on its own machine, and waits for the
// result. Throws as back_up() does. An interrupt cancels the backup.
BackupResult delegate_backup(const erlang::NodeOptions& node, const BackupRequest& request,
                             const ProgressListener& listener);

// Requests a backup with the repository and scope of the node's schedule, once no other backup
// runs. Nodes may be missing. Returns its ID. Errors and interruption as above.
std::string request_configured_backup(const erlang::NodeOptions& node,
                                      const std::vector<std::string>& tags,
                                      const ProgressListener& listener);

}  // namespace hot_backup
