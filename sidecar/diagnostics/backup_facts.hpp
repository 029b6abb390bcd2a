// Backup facts: what the rules of `check` need to know about a repository.
//
// They are small, and depend neither on the settings nor on what the operator has acknowledged. So
// the plugin can keep them with its list of backups, and have them judged without any storage.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/diagnostics/check_result.hpp"
#include "sidecar/diagnostics/recovery_point.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/maintenance/missing_data.hpp"

namespace hot_backup {

struct OtherIdentityFact {
    std::string identity;
    std::string newest_backup;
};

// For each node, the newest backup that has its part there and lacks no other.
using PartBackups = std::map<std::string, BackupSketch>;

// For each node, the newest cluster backup that has its part there and omits nothing.
using PartPoints = std::map<std::string, RecoveryPoint>;

struct PartFacts {
    std::vector<std::string> absent;  // of `last_good`: BackupOrigin::absent_parts
    BackupSketch last_complete;
    PartBackups newest;
};

// The first members are as in Assessment.
struct BackupFacts {
    BackupSketch last_good;
    BackupSketch last_checked;
    PartFacts parts;
    RecoveryPoint recovery_point;
    PartPoints part_points;
    Timestamp last_cluster_instant;
    std::string failure;
    CheckResult damage;  // a failure if the repository is too corrupt to be listed
    std::vector<OtherIdentityFact> other_identities;
    std::vector<std::string> other_timelines;
    bool has_foreign_backup = false;
    DrillFact drill;  // of the newest backup that had one
    Evidence manual_copy;
    RecoveryPoint manual_copy_point;
    bool lacks_privacy = false;  // it has no key, and file modes do not protect it
    std::uint64_t corrupt = 0;
    Timestamp oldest;                 // restore point
    std::int64_t usual_interval = 0;  // between recent backups, in seconds; 0: they are irregular
    CheckResult logged_period = CheckResult::needs("a message log");

    // Of `last_good`.
    CheckResult messages = CheckResult::needs("a backup");
    BackupInspection inspection;
    bool is_counted = false;
    std::uint64_t covered_messages = 0;
    std::uint64_t omitted_messages = 0;
    std::uint64_t transient_messages = 0;  // among the covered ones
    std::uint64_t unavailable_queues = 0;  // not counted, because nodes were missing
    bool is_shared = false;                // the repository has the parts of several nodes
    std::string log_pattern;               // empty: it has no message log
    std::uint64_t logged_queues = 0;

    const BackupSketch& last_complete() const {
        return parts.absent.empty() ? last_good : parts.last_complete;
    }
};

// What a node has recorded of its own copies. With a frequent schedule, it has copied all its
// backups from the ID `since` to `point`, or found them unchanged. Otherwise `since` is empty.
struct RecordedCopies {
    RecoveryPoint point;
    std::string since;
};

// The facts, and the present state of the node that they were gathered for.
struct JudgedRepository : BackupFacts {
    NodeState node;
    RecordedCopies appended = {};
    // The last records that other members have sent, for the time when they do not answer.
    std::map<std::string, RecordedCopies> of_peers = {};
    bool is_listed = true;  // false: only the newest backups are known, from an earlier time
};

// The queues that the undo log has captured without a gap, in ascending order.
enum class UndoCoverage { none, unless_excluded, all };

// What one member contributes to the verdict on its cluster, besides its problems.
struct MemberFacts {
    BackupFacts backups;
    DrillFact drill;
    bool is_logging = false;
    UndoCoverage undo_coverage = UndoCoverage::none;
    std::string accepted_warnings;
    std::string recovery_warning;
    ClockSteps clock_steps;
    std::string own_copy;  // the newest backup whose part it has copied; empty after a failure
    PartPoints copied;
    RecordedCopies appended;
    std::map<std::string, RecordedCopies> of_peers;
    PartPoints off_site;           // known to be restorable after the loss of the machine
    std::string volume;            // of `off_site`, as in OffsiteBackup
    bool is_exposed = false;       // its copy is on its own disk, whatever that is for the others
    bool overrules_peers = false;  // what they have seen of its part does not count
};

BackupFacts gather_backup_facts(const Repository& repository, const RepositoryOrigins& origins,
                                const Assessment& assessment, InspectionDepth depth);

// The text is private to one version of the program. That of another may decode to nothing.
std::string encode_backup_facts(const BackupFacts& facts);
std::optional<BackupFacts> decode_backup_facts(const std::string& text);
std::string encode_member_facts(const MemberFacts& facts);
std::optional<MemberFacts> decode_member_facts(const std::string& text);

}  // namespace hot_backup
