// Log catch-up: the message log reaches the repository only with a backup. So a command whose
// period ends after the newest backup first asks the node for another one.
//
// Both functions return the period to read: an open one ends at the new backup. If the backup
// fails, it ends now, so that the rest is a gap. Call them before open_cluster_repositories(),
// whose view of the backups is fixed.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/cli/invocation.hpp"
#include "sidecar/cli/restore/restore_command.hpp"

namespace hot_backup {

// For `search` and `messages`. Without --node, only if the repository is the local node's by
// default.
PeriodArguments catch_up_for_reading(const RepositoryArguments& repository,
                                     const LogNodeArguments& node, const PeriodArguments& period,
                                     const std::string& source, Output& output);

// A resumed restore keeps its backups. A dry run creates none, and ends at the newest backup.
PeriodArguments catch_up_for_restore(const RestoreArguments& arguments,
                                     const RestoreRequest& request, Output& output);

// Has the node create a backup in its repository, and returns its point in time.
Timestamp back_up_now(const erlang::NodeOptions& node, const std::string& location,
                      const std::vector<std::string>& tags, Output& output);

}  // namespace hot_backup
