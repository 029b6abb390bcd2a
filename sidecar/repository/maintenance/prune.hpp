// Prune: applies the retention rules to a repository. Planning changes nothing and needs no lock.
//
//     const auto plan = plan_prune(repository, {.rules = rules});
//     const auto result = prune(repository, lock, plan);
//
// The rules apply to each lineage and timeline separately (lineage.hpp), and within it to each
// node's own backups and to those of the cluster.
//
// A plan that is carried out must have been made under the same lock.
#pragma once

#include "sidecar/base/time_zone.hpp"
#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/repository/maintenance/retention.hpp"
#include "sidecar/repository/maintenance/trim_limits.hpp"
#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

struct PruneRequest {
    RetentionRules rules = {};
    bool utc = false;  // days begin in UTC; otherwise in `zone`
    TimeZone zone = {};
    Timestamp time = now();  // what `rules.within` counts back from
    // Only backups of this node, or of the cluster that it is a member of. Empty: all backups.
    std::string source = {};
    // Only backups of this identity. Empty: each identity separately.
    std::string identity = {};
    // Only backups of this timeline and its predecessors. Empty: each timeline separately.
    std::string timeline = {};
    // Only the backups that this node manages. It replaces the three fields above.
    std::optional<NodeState> node = {};
    // Reads `undo_log.exclude` from the undo table of a manifest. Empty: no queue is excluded.
    std::function<std::string(const std::string&)> undo_exclusion = {};
};

// One backup and the decision about it.
struct PruneDecision {
    RetentionBackup backup;
    std::string identity;  // empty: not known
    std::string timeline;
    bool in_scope = false;               // selected by the request
    std::uint64_t pack_bytes = 0;        // what it added to the repository
    std::vector<std::string> manifests;  // its own, or those of its parts in this repository
    std::string problem;                 // why its manifest cannot be read
    RetentionReasons reasons;            // why it is kept

    bool kept() const noexcept { return !reasons.empty(); }
};

// Every backup of the repository, oldest first.
using PrunePlan = std::vector<PruneDecision>;

struct PruneResult {
    std::vector<std::string> removed;  // by ID
    std::uint64_t bytes_freed = 0;
    std::optional<std::string> cleanup_warning = {};
};

PrunePlan plan_prune(const Repository& repository, const PruneRequest& request);

// The IDs of the failed cluster backups in the scope of the plan (doubtful_parts.hpp).
std::vector<std::string> failed_in_scope(const Repository& repository, const PrunePlan& plan);

// What prune() would return. Needs no lock.
PruneResult predict_prune(const Repository& repository, const PrunePlan& plan);

// Deletes what the plan does not keep, except backups that were protected since, and collects
// garbage, including that of an interrupted earlier run.
PruneResult prune(const Repository& repository, const Lock& lock, const PrunePlan& plan,
                  const TrimLimits& limits = {});

}  // namespace hot_backup
