// Backup choice: which backup `latest` and a moment stand for. A pure function of the
// backups' origins. docs/reference/identity.md, "Which backup a restore takes".
#pragma once

#include "sidecar/repository/lineage/lineage.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

enum class BackupPurpose {
    read,      // the newest readable backup of any source
    restore,   // the destination's own data: see choose_for_restore()
    annotate,  // adds a protection, a tag or a note: see choose_to_change()
    remove,    // deletes the backup, its protection or a tag
};

// The node that a restore is for.
struct RestoreDestination {
    std::string node = {};       // empty: not known
    bool running = false;        // it gets queues; otherwise its data directory is rebuilt
    DataIdentity identity = {};  // of a running node
};

struct ChoiceRequest {
    std::optional<Timestamp> moment = {};  // none: the latest
    std::string source = {};  // a node, a cluster, an identity or a timeline; empty: any
    RestoreDestination destination = {};
};

// It points into the origins that it was made from.
struct BackupChoice {
    // Null: it is ambiguous, or there is no such backup.
    const BackupOrigin* chosen = nullptr;
    // Where it is ambiguous: one backup of each lineage or timeline that may be meant.
    std::vector<const BackupOrigin*> candidates = {};
};

// `origins` are as assign_lineages() leaves them.
BackupChoice choose_for_restore(const std::vector<BackupOrigin>& origins,
                                const ChoiceRequest& request);

// For a command that deletes or annotates the backup: only one that `node` manages, and never by a
// guess between brokers, identities or timelines. The request's destination is ignored.
// `annotate` also follows a rollback, as a restore does.
BackupChoice choose_to_change(const std::vector<BackupOrigin>& origins,
                              const ChoiceRequest& request, const NodeState& node,
                              BackupPurpose purpose = BackupPurpose::remove);

// Whether the destination can make a difference to the choice among these backups.
bool has_several_sources(const std::vector<BackupOrigin>& origins);

// The last backup whose instant is not after the moment; null when there is none. Instants decide,
// not IDs, which are ahead of a clock that was set back.
const BackupOrigin* last_before(const std::vector<const BackupOrigin*>& backups, Timestamp moment);

// The newest backup of each other identity that the node or cluster of `origin` was backed up with.
std::vector<const BackupOrigin*> other_identities(const std::vector<BackupOrigin>& origins,
                                                  const BackupOrigin& origin);
// The newest backup of each other timeline of its identity, unless a succession joins the two.
// Fenced backups are left out, because they are reported as skipped.
std::vector<const BackupOrigin*> other_timelines(const std::vector<BackupOrigin>& origins,
                                                 const BackupOrigin& origin);

}  // namespace hot_backup
