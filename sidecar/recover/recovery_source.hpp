// Recovery source: which broker `recover` takes the place of. A pure function of a repository's
// backups and successions. docs/reference/recovery-rules.md, "Which broker it replaces".
#pragma once

#include "sidecar/repository/lineage/successors.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// The broker that the command runs on.
struct RecoveryTarget {
    std::string node;
    DataIdentity data;
    std::string promoted_from = {};  // the identity that it followed as a standby
};

// It points into the arguments of choose_recovery_source().
struct RecoverySource {
    enum class Kind {
        none,       // there is no such backup
        ambiguous,  // see `candidates`
        lost,       // `backup` is the newest of the broker to replace
        replaced,   // the target has restored it before: see `succession`
        promoted,   // the target is its promoted standby
        restored,   // the target's data comes from a node restore; `backup` is of that data
        itself,     // the target has made `backup`
        outdated,   // the target has been replaced by the broker of `backup`
    };
    Kind kind = Kind::none;
    const BackupOrigin* backup = nullptr;
    const BrokerSuccession* succession = nullptr;
    std::vector<const BackupOrigin*> candidates = {};
};

// `source` is a node, a cluster or an identity, and stands for its newest successor. It may be
// empty. The ID of a backup stands for that backup alone.
RecoverySource choose_recovery_source(const std::vector<BackupOrigin>& origins,
                                      const std::vector<BrokerSuccession>& successions,
                                      const std::string& source, const RecoveryTarget& target);

}  // namespace hot_backup
