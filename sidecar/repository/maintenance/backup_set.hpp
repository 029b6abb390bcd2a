// Backup set: all nodes of a backup, for callers that need all their files. It is the one node of a
// node backup or the parts of a cluster backup, each with the repository that holds it.
#pragma once

#include "sidecar/repository/maintenance/cluster_parts.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct BackedUpNode {
    const Repository* repository = nullptr;
    std::string backup;  // its ID in there: that of the node's backup, or of the part
    Summary summary;
};

struct BackupSet {
    std::string id;
    bool of_cluster = false;
    std::string name;  // of what was backed up: the node, or the cluster
    Timestamp instant;
    std::string rabbitmq_version;         // of several nodes the highest
    std::vector<BackedUpNode> nodes;      // of a cluster: by name
    std::size_t metadata = 0;             // which of them has the metadata
    std::vector<MissingNode> missing;     // of the cluster
    std::vector<AffectedQueue> affected;  // by the missing nodes

    const BackedUpNode& with_metadata() const { return nodes.at(metadata); }
};

// `available`: the parts that are not in the repositories are left out, except that with the
// metadata.
enum class WantedParts { all, available };

// The first of the repositories has the backup; all of them outlive the result. Error not_found: a
// part is in none of them; damaged: it is not there any more, or not the one that was made. Else as
// Repository::read_manifest() and read_cluster().
BackupSet find_backup_set(const std::vector<Repository>& repositories, const std::string& id,
                          WantedParts wanted = WantedParts::all);

}  // namespace hot_backup
