// Backup origin: the node, data and timeline that one backup came from, as its manifest records it.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// The events of a backup's log that describe its undo table. docs/internals/format.md, "The log".
inline constexpr std::string_view undo_needed_event = "undo";
inline constexpr std::string_view undo_quiet_event = "quiet";

// How the identity of a backup is known.
enum class IdentityBasis {
    unread,     // the manifest has none, and the metadata was not read yet
    certain,    // from the manifest, or from the metadata
    sampled,    // the nearest older and newer backups that were read agree on it
    absent,     // not in the metadata: taken from a neighbouring backup, or empty
    elsewhere,  // like `absent`, but the metadata is in another repository
    damaged,    // the metadata cannot be read: the identity is empty
};

struct PartOrigin {
    std::string node;
    std::string backup;
    std::string repository;  // the ID of the one in which it was created
};

struct BackupOrigin {
    std::string id;
    Timestamp instant;
    Timestamp oldest_read = {};  // of any of its content; not after the instant
    bool of_cluster = false;
    std::string name;                                       // of the node, or of the cluster
    std::vector<std::string> members;                       // of a cluster, including missing ones
    std::map<std::string, BackupStamp, std::less<>> nodes;  // whose files it contains
    std::string identity;                                   // may be empty: see `basis`
    std::vector<std::string> supersedes;  // earlier identities that the operator has acknowledged
    IdentityBasis basis = IdentityBasis::unread;
    std::optional<ClusterPart> metadata_part;  // of a cluster, while `basis` is `unread`
    std::string timeline;
    std::uint64_t timeline_since = 0;
    std::vector<Succession> succeeds;
    std::vector<RecordedRecovery> recoveries = {};
    std::string rabbitmq_version = {};
    bool offline = false;        // made from a stopped node's files
    std::uint64_t sequence = 0;  // backup_order.hpp
    std::uint64_t queues = 0;
    std::optional<std::uint64_t> messages;
    bool lacks_messages = false;  // omits messages that it was meant to contain
    bool bootable = true;
    bool is_needed_for_undo = false;  // its undo table has an event or a gap
    std::optional<SliceSummary> message_log = {};
    std::vector<PartOrigin> parts = {};  // of a cluster, by node
    // The nodes whose parts are not in the repository that it was read from. Sorted.
    std::vector<std::string> parts_not_here = {};

    // assign_lineages() sets the rest.
    std::size_t position = 0;  // in the order of the data
    std::size_t lineage = 0;   // counts from 0
    // Its timeline and its name, or those of their last confirmed successor.
    std::string head;
    std::uint64_t head_since = 0;
    std::string head_name;
    // Why `latest` and a time do not select it; empty if they do. See skipped_backups.hpp.
    std::string_view skipped_because = {};
    // Those of `parts_not_here` that belong in the repository. See absent_parts.hpp.
    std::vector<std::string> absent_parts = {};
    bool is_fenced = false;      // see separate_fenced()
    bool is_incidental = false;  // see mark_incidental()

    // Whether this is the name of its node, of its cluster, or of a member.
    bool is_of(std::string_view node) const;
    // Like is_of(), but also matches the identity or timeline. An empty source matches all.
    bool matches(std::string_view source) const;
    // Whether the backup is known to have no identity, as opposed to an undetermined one.
    bool lacks_identity() const;
    std::vector<std::string> missing_nodes() const;
    bool has_part_here(const std::string& node) const;
    // Whether it is a cluster backup of which no part was created in this repository.
    bool is_cluster_copy_in(const Repository& repository) const;
    bool is_of_minority() const { return 2 * nodes.size() < members.size(); }
};

// Sequence numbers are on the scale of Unix time in microseconds.
std::uint64_t sequence_at(Timestamp time);

BackupOrigin origin_of(const std::string& backup_id, const Summary& summary);
BackupOrigin origin_of(const std::string& backup_id, const ClusterManifest& manifest);

// A cheap form of Repository::has_part(), which does not compare the manifest's digest.
bool lists_part(const Repository& repository, const PartOrigin& part);

// Reads the origin without the metadata. Throws if the manifest cannot be read.
BackupOrigin origin_in_manifest(const Repository& repository, const std::string& backup_id);
// origin_in_manifest(), followed by derive_identity().
BackupOrigin read_origin(const Repository& repository, const std::string& backup_id);

// Takes the identity from the backup's metadata, unless it is certain already.
void derive_identity(const Repository& repository, BackupOrigin& origin);

// Visits the node's readable backups among the last 100 manifests, most recently written first,
// until `visit` returns false. `manifests` is the result of Repository::list_manifests().
void visit_recent_backups(const Repository& repository, const std::vector<std::string>& manifests,
                          std::string_view node,
                          const std::function<bool(const BackupOrigin&)>& visit);

// "rabbit@a" or "cluster prod". Not escaped for a terminal.
std::string source_name(const BackupOrigin& origin);

}  // namespace hot_backup
