// Cluster `show`: prints the details of a cluster backup.
#pragma once

#include "sidecar/cli/inspect/show_command.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>

namespace hot_backup {

// The whole: its parts and where they are, the nodes that are missing, the queues, as far as the
// repositories have them. Error usage: a list that only a part has is asked for.
void show_cluster(const std::vector<Repository>& repositories, const std::string& cluster_id,
                  const ShowArguments& arguments, Output& output);

}  // namespace hot_backup
