// Queue argument: how `--queue` names one queue, although vhosts and names may both have slashes.
//
// VHOST[/]NAME marks the slash that separates them.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <optional>
#include <vector>

namespace hot_backup {

// The two parts of VHOST[/]NAME.
std::optional<QueueName> split_at_marked_slash(const std::string& argument);

// The argument that selects only this queue, in a backup that has it.
std::string queue_argument(const QueueName& queue);

// The queue names that a literal argument may denote, in order of preference.
std::vector<QueueName> possible_queue_names(const std::string& argument,
                                            const std::optional<std::string>& vhost);

}  // namespace hot_backup
