// Verdict: the one definition of a good backup, for `list`, `check`, retention and the plugin.
// docs/reference/status.md, "Backup states".
//
// It has two halves: the condition of the backup itself, and its relation to a node (lineage.hpp).
#pragma once

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/lineage/lineage.hpp"

namespace hot_backup {

enum class BackupProblem {
    corrupt,
    drill_failed,
    missing_nodes,
    missing_messages,
    not_bootable,
    absent_parts
};

// The name used in JSON.
std::string_view name_of(BackupProblem problem);

struct BackupCondition {
    std::vector<BackupProblem> problems;
    bool checked = false;  // it has passed a verification or a drill, and is not bad

    bool has(BackupProblem problem) const;
    // Whether the backup is unreliable. A backup with any other problem is degraded.
    bool is_bad() const { return has(BackupProblem::corrupt) || has(BackupProblem::drill_failed); }
    // "good", "degraded" or "bad".
    std::string_view verdict() const;
};

// Thread-safe.
class BackupJudge {
public:
    // Reads the damage records: a backup is also corrupt if data that it shares was found corrupt.
    explicit BackupJudge(const Repository& repository);
    // Ignores the damage records if they cannot be read.
    static BackupJudge for_display(const Repository& repository);

    // Also counts missing packs as damage. Not for deletions, because the packs may come back.
    BackupJudge with_missing_packs(const Repository& repository, const std::string& only = "") &&;

    BackupCondition judge(const BackupOrigin& origin, const Annotations& annotations) const;
    bool has_damage(const std::string& id) const { return damaged_.contains(id); }

private:
    BackupJudge() = default;

    std::set<std::string> damaged_;
};

// The backup's drill, unless it is a failure on another RabbitMQ, which 1.3.0 has recorded too.
std::optional<Check> drill_of(const BackupOrigin& origin, const Annotations& annotations);

// Text to follow "the backup": "lacks rabbit@c", "is corrupt and failed its restore drill".
std::string describe_problems(const BackupOrigin& origin, const BackupCondition& condition);

// Before this time the backup is dated in the future, so its age proves nothing.
Timestamp plausible_from(const BackupOrigin& origin);

}  // namespace hot_backup
