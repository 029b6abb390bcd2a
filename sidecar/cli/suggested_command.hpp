// Suggested commands: the parts of a command line that hints print, quoted for a shell.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

namespace hot_backup {

// Each option begins with a space.
std::string into_options(const std::string& node);
std::string other_node_options(const std::string& node);  // empty for the local node
std::string repository_options(const RepositoryArguments& repository);

std::string recover_command_line(const RepositoryArguments& repository, const std::string& node);
std::string undo_queue_argument(const QueueName& queue);
// Without a source, it has --no-backup if the repository is not that of the node, which is asked.
std::string undo_command_line(const QueueName& queue, const std::string& node,
                              const RepositoryArguments& repository,
                              const std::string& source = {});

}  // namespace hot_backup
