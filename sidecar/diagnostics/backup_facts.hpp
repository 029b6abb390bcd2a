// Backup facts: what the rules of `check` need to know about a repository.
//
// They are small, and depend neither on the settings nor on what the operator has acknowledged. So
// the plugin can keep them with its list of backups, and have them judged without any storage.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/diagnostics/check_result.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/maintenance/missing_data.hpp"

namespace hot_backup {

struct OtherIdentityFact {
    std::string identity;
    std::string newest_backup;
};

// The first members are as in Assessment.
struct BackupFacts {
    BackupSketch last_good;
    BackupSketch last_checked;
    std::string failure;
    std::vector<OtherIdentityFact> other_identities;
    std::vector<std::string> other_timelines;
    bool has_foreign_backup = false;
    DrillFact drill;  // of the newest backup that had one
    Evidence manual_copy;
    std::uint64_t corrupt = 0;
    Timestamp oldest;                 // restore point
    std::int64_t usual_interval = 0;  // between recent backups, in seconds; 0: they are irregular
    CheckResult logged_period = CheckResult::needs("a message log");

    CheckResult format = CheckResult::needs("a cluster");

    // Of `last_good`.
    CheckResult messages = CheckResult::needs("a backup");
    BackupInspection inspection;
    bool is_counted = false;
    std::uint64_t covered_messages = 0;
    std::uint64_t omitted_messages = 0;
    bool is_shared = false;   // the repository has the parts of several nodes
    std::string log_pattern;  // empty: it has no message log
    std::uint64_t logged_queues = 0;
};

// The facts, and the present state of the node that they were gathered for.
struct JudgedRepository : BackupFacts {
    NodeState node;
    bool is_listed = true;  // false: only `last_good` is known, from an earlier time
};

BackupFacts gather_backup_facts(const Repository& repository, const RepositoryOrigins& origins,
                                const Assessment& assessment, const std::string& node,
                                InspectionDepth depth);

// The text is private to one version of the program. That of another may decode to nothing.
std::string encode_backup_facts(const BackupFacts& facts);
std::optional<BackupFacts> decode_backup_facts(const std::string& text);

}  // namespace hot_backup
