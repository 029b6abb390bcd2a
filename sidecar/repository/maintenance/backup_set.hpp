// Backup set: the nodes of a backup whose files can be read. It is the one node of a node backup or
// the available parts of a cluster backup, each with the repository that holds it.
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

struct UnavailablePart {
    std::string node;
    // not_found: it is in none of the repositories; damaged: it is lost or corrupt; else failed.
    Error reason;
};

struct BackupSet {
    std::string id;
    bool of_cluster = false;
    std::string name;  // of what was backed up: the node, or the cluster
    Timestamp instant;
    std::string rabbitmq_version;                   // of several nodes the highest
    std::vector<BackedUpNode> nodes;                // of a cluster: by name
    std::size_t metadata = 0;                       // which of them has the metadata
    std::vector<MissingNode> missing;               // of the cluster
    std::vector<AffectedQueue> affected;            // by the missing nodes
    std::vector<UnavailablePart> unavailable = {};  // backed up, but not among `nodes`

    const BackedUpNode& with_metadata() const { return nodes.at(metadata); }
};

enum class WantedParts { all, available };

// The first of the repositories has the backup; all of them outlive the result. Throws the reason
// of an unavailable part if all are wanted, or if no other part has the metadata. Else as
// Repository::read_manifest() and read_cluster().
BackupSet find_backup_set(const std::vector<Repository>& repositories, const std::string& id,
                          WantedParts wanted = WantedParts::available);

// The ID of a readable part in this repository that has the cluster's metadata, or a copy of it.
std::optional<std::string> find_metadata_part(const Repository& repository,
                                              const std::string& cluster_id);

}  // namespace hot_backup
