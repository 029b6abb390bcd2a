// Cluster repositories: opens the repositories of a command that reads backups, including those of
// the other nodes of the cluster.
//
// A node is contacted only if something is absent from the given repositories, and the others are
// read only if the first one is that node's own. So a copy is never completed from the live
// cluster.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {

struct ReadScope {
    std::vector<std::string> backups = {"latest"};  // `latest` also stands for a time or a period
    NodeArguments node = {};                        // that the command connects to anyway
    std::function<bool(const ClusterPart&)> needs = [](const ClusterPart&) { return true; };
};

// As open_repositories(), followed by the repositories of the other nodes. The first one also lists
// the backups that only they have. Warns of each node that cannot be read.
std::vector<Repository> open_cluster_repositories(const RepositoryArguments& arguments,
                                                  const ReadScope& scope, Output& output);

// All calls within a command share one session. It ends with this scope, as do their results.
struct ClusterRepositoriesScope {
    ~ClusterRepositoriesScope();
};

}  // namespace hot_backup
