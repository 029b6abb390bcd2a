// Lineage: which data each backup came from. docs/reference/identity.md.
//
// A node's name does not identify its data: a node that lost its data directory comes back under
// the same name. Its identity does. A lineage is the backups of one identity that are connected by
// a node or cluster name, so a clone that was restored under another name begins a lineage of its
// own. Within a lineage, each restore begins a timeline (timeline.hpp).
//
// Older manifests record no identity. Theirs is RabbitMQ's internal_cluster_id, which takes a pass
// over the backup's metadata to find; among many such backups only samples are read.
#pragma once

#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

inline constexpr std::size_t usual_samples = 16;
// Only the oldest and the newest backup: enough for anything that neither deletes nor restores.
inline constexpr std::size_t few_samples = 1;

// Sorts the backups by their data, completes the identities, follows successions and numbers the
// lineages. Of the backups of each node that record no identity, about `samples` are read, and more
// where those differ. With 0, none are.
void assign_lineages(const Repository& repository, std::vector<BackupOrigin>& origins,
                     std::size_t samples = usual_samples, const NodeState& node = {});

struct UnreadableBackup {
    std::string id;
    std::string reason;
};

struct RepositoryOrigins {
    std::vector<BackupOrigin> readable;        // as assign_lineages() leaves them
    std::vector<UnreadableBackup> unreadable;  // by ID

    // All IDs, oldest first. An unreadable backup is placed by its ID.
    std::vector<std::string> ids() const;
    // The unreadable backups that may be newer than this one, newest first.
    std::vector<UnreadableBackup> unreadable_after(const BackupOrigin& origin) const;
};

RepositoryOrigins read_origins(const Repository& repository, std::size_t samples = usual_samples,
                               const NodeState& node = {});
// The same for some backups only. `ids` are sorted; those of parts are ignored.
RepositoryOrigins read_origins_of(const Repository& repository, const std::vector<std::string>& ids,
                                  std::size_t samples = usual_samples, const NodeState& node = {});

// The backups of one lineage. It points into the origins that it was made of.
struct Lineage {
    std::vector<const BackupOrigin*> backups;  // oldest first; never empty
    std::set<std::string_view> names;          // of nodes and clusters
    // The instances of the nodes whose newest backup is fenced.
    std::set<std::string_view> fenced = {};

    const BackupOrigin& oldest() const { return *backups.front(); }
    const BackupOrigin& newest() const { return *backups.back(); }
    const std::string& identity() const { return newest().identity; }
    void add(const BackupOrigin& origin);
    bool shares_name_with(const Lineage& other) const;
};

// Groups the backups into lineages, ordered by lineage number.
std::vector<Lineage> lineages_of(const std::vector<BackupOrigin>& origins);
// The same for the wanted backups, with each unsucceeded timeline as a lineage of its own.
std::vector<Lineage> branches_of(const std::vector<BackupOrigin>& origins,
                                 const std::function<bool(const BackupOrigin&)>& is_wanted = {});

enum class BackupRelation {
    own,
    without_node,  // of its cluster and timeline, but without its files
    other_node,
    other_identity,
    other_timeline,
};

// The name used in JSON.
std::string_view name_of(BackupRelation relation);

BackupRelation relation_of(const BackupOrigin& origin, const Lineage& lineage,
                           const NodeState& node);

// Whether the node's retention, and its `delete latest`, may touch such a backup.
constexpr bool is_managed(BackupRelation relation) {
    return relation == BackupRelation::own || relation == BackupRelation::without_node;
}

}  // namespace hot_backup
