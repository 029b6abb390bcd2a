// Lineage: which data each backup came from. docs/identity.md.
//
// A node's name does not say it: a node that lost its data directory comes back under the same
// name. Its identity does. A lineage is the backups of one identity that are connected by a node or
// cluster name, so a clone that was restored under another name begins a lineage of its own.
//
// Older manifests record no identity. Theirs is RabbitMQ's internal_cluster_id, which takes a pass
// over the backup's metadata to find; among many such backups only samples are read.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// How the identity of a backup is known.
enum class IdentityBasis {
    unread,     // the manifest has none, and the metadata was not read yet
    certain,    // from the manifest, or from the metadata
    sampled,    // the nearest older and newer backups that were read agree on it
    absent,     // the metadata has none: it is that of a neighbouring backup, or empty
    elsewhere,  // the same, because the metadata is in another repository
    damaged,    // the metadata cannot be read: it is empty
};

struct BackupOrigin {
    std::string id;
    Timestamp instant;
    bool of_cluster = false;
    std::string name;                     // of the node, or of the cluster
    std::vector<std::string> members;     // of a cluster, including missing ones
    std::string identity;                 // may be empty: see `basis`
    std::vector<std::string> supersedes;  // earlier identities that the operator has acknowledged
    IdentityBasis basis = IdentityBasis::unread;
    std::optional<ClusterPart> metadata_part;  // of a cluster, while `basis` is `unread`
    std::uint64_t queues = 0;
    std::optional<std::uint64_t> messages;
    std::size_t lineage = 0;  // set by assign_lineages(); counts from 0
    bool bootable = true;

    // Whether this is the name of its node, of its cluster, or of a member.
    bool is_of(std::string_view node) const;
    // The same, or its identity. An empty source matches every backup.
    bool matches(std::string_view source) const;
    // Whether it is known to have none, as opposed to one that cannot be found out.
    bool lacks_identity() const;
};

BackupOrigin origin_of(const std::string& backup_id, const Summary& summary);
BackupOrigin origin_of(const std::string& backup_id, const ClusterManifest& manifest);

// Of one backup, with its identity. Errors as of reading its manifest.
BackupOrigin read_origin(const Repository& repository, const std::string& backup_id);

// Takes the identity from the backup's metadata, unless it is certain already.
void derive_identity(const Repository& repository, BackupOrigin& origin);

// Completes the identities and numbers the lineages. `origins` are in order of ID. Of the backups
// of each node that record no identity, about `samples` are read, and more where those differ.
void assign_lineages(const Repository& repository, std::vector<BackupOrigin>& origins,
                     std::size_t samples = 16);

struct UnreadableBackup {
    std::string id;
    std::string reason;
};

struct RepositoryOrigins {
    std::vector<BackupOrigin> readable;  // oldest first, with their lineages
    std::vector<UnreadableBackup> unreadable;
};

RepositoryOrigins read_origins(const Repository& repository, std::size_t samples = 16);

// The backups of one lineage. It points into the origins that it was made of.
struct Lineage {
    std::vector<const BackupOrigin*> backups;  // oldest first; never empty
    std::set<std::string_view> names;          // of nodes and clusters

    const BackupOrigin& oldest() const { return *backups.front(); }
    const BackupOrigin& newest() const { return *backups.back(); }
    const std::string& identity() const { return newest().identity; }
    void add(const BackupOrigin& origin);
    bool shares_name_with(const Lineage& other) const;
};

// By their numbers.
std::vector<Lineage> lineages_of(const std::vector<BackupOrigin>& origins);

}  // namespace hot_backup
