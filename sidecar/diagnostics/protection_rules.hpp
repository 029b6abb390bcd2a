// Protection rules: the items that `check` shares with the verdict of the management page.
//
// They judge the node's status document, and never open a repository. check.hpp reads the facts
// about backups from the storage, and cached_check.hpp takes them from that document.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/diagnostics/backup_places.hpp"
#include "sidecar/diagnostics/check_cluster.hpp"
#include "sidecar/diagnostics/check_message_log.hpp"
#include "sidecar/diagnostics/check_settings.hpp"
#include "sidecar/diagnostics/cluster_verdict.hpp"
#include "sidecar/standby/standby_operations.hpp"

namespace hot_backup {

struct NodeFacts : NodeEvidence {
    std::optional<NodeState> state;
    std::optional<StandbyView> standby;
};

class ProtectionRules {
public:
    // The caller sets the facts as it learns them. An item that lacks its facts is skipped.
    erlang::NodeOptions access;
    std::optional<NodeInquiry> node;
    std::optional<NodeEvidence> evidence;              // otherwise plugin() asks for it
    std::optional<std::chrono::seconds> demanded_age;  // --max-age
    std::optional<Path> location;
    bool is_configured = false;  // `location` is the node's own repository
    bool is_remote = false;
    bool is_offline = false;
    bool is_cached = false;      // the destination was listed when the node's last copy ended
    bool knows_appends = false;  // see RecordedCopies
    bool is_destination_responsive = true;  // false: a call on its path would hang
    std::optional<JudgedRepository> backups;
    CheckResult without_backups = CheckResult::needs("the repository");  // why they are unknown

    // These two come first, because they gather the facts about the node.
    CheckResult plugin();
    CheckResult settings();
    CheckResult applied();
    // Returns nothing if the copies are unknown. `is_manual`: the CLI made them, as in a cron job.
    using CopyReader = std::function<std::optional<JudgedRepository>(const Path&, bool is_manual)>;
    CheckResult copies(const CopyReader& read);
    CheckResult hooks();
    CheckResult space(const Space& disk);
    // All items from "backup" on.
    void report_remaining(const CheckListener& report);

    // Whether the verdict is that of the node's cluster.
    bool shares_verdict() const;
    // Call it before the storage is read, which then has everything that the members report.
    void ask_members();
    // The last item. Each member has marked the warnings that it accepts.
    void report_members(const CheckListener& report);
    // After all items.
    MemberFacts member_facts() const;

    const std::optional<NodeFacts>& plugin_facts() const noexcept { return plugin_; }
    const SettingsFiles& files() const noexcept { return files_; }
    bool is_standby() const;
    DrillFact last_drill() const;
    // Passes each item on, with the warnings marked that an administrator has accepted.
    CheckListener with_acceptance(const CheckListener& report) const;
    // After all items. Null on a standby.
    OrderedJson outcome() const;

private:
    static constexpr const char* run_schedule_now = "Run `rabbitmq-hot-backup run-now`.";

    CheckResult shared_disk(const Path& directory) const;
    CheckResult backup() const;
    CheckResult messages() const;
    CheckResult manual_copies(const CopyReader& read);
    CheckResult unreadable_copy(const Error& error);
    CheckResult copy_failure(Timestamp resolved_at = {}) const;
    CheckResult privacy(const Path& place, const BackupFacts& facts, const char* option) const;
    CheckResult place_copy(const Path& destination, const JudgedRepository& copy);
    CheckResult absent_parts(const Path& place, const BackupFacts& facts) const;
    CheckResult external_schedule() const;
    CheckResult schedule_effect() const;
    CheckResult schedule();
    CheckResult verified() const;
    CheckResult drill() const;
    CheckResult notify() const;
    CheckResult message_log() const;
    CheckResult cluster() const;

    // Why the node's own jobs are not judged; nothing if they are.
    std::optional<CheckResult> skip_jobs() const;
    std::optional<CheckResult> skip_checks() const;
    CheckResult failure_of(const char* kind, const char* what, const char* code,
                           Timestamp resolved_at = {}) const;
    CheckResult overdue(const std::string& kind, Timestamp newest, std::chrono::minutes grace);
    CheckResult behind_frequent_schedule(Timestamp copied) const;
    bool is_elsewhere() const { return is_remote || (backups && backups->is_shared); }
    bool is_logging() const;
    UndoCoverage undo_coverage() const;
    BackupPlaces places() const;
    MinFreeSpace min_free_space() const;
    std::chrono::seconds longest_interval() const;
    std::chrono::seconds max_age() const;

    std::optional<NodeFacts> plugin_;
    bool has_own_files_ = false;
    SettingsFiles files_;
    EffectiveSettings settings_;
    BackupPlace copy_;
    bool is_copy_unreadable_ = false;
    std::optional<ClusterVerdict> cluster_;
    std::optional<Error> members_error_;
};

}  // namespace hot_backup
