// Controller: starts what is due on one node. docs/internals/architecture.md, "The controller".
//
// It looks at the clock and at the settings every few seconds, because both may be set. One backup
// and one drill run at a time. What is due while its predecessor runs is skipped, which counts as a
// failure. A backup that was missed while the node was down is made once, when it has booted.
//
// A frequent schedule differs: a backup that is due begins as soon as the last one has been copied
// and has had its rest (pacing.hpp). Only each whole minute of a round counts as a failure.
//
// A backup also starts when a log's spool is half full or has a gap, with or without a schedule.
//
// Nothing is remembered over a restart: what was done is in the repository.
#pragma once

#include "sidecar/controller/coordinator.hpp"
#include "sidecar/controller/follower.hpp"
#include "sidecar/controller/timetable.hpp"

namespace hot_backup::controller {

struct ActivityStatus {
    std::string schedule;
    std::optional<sys_seconds> next;
    bool is_running = false;
    std::optional<LastRun> last;
};

// Whether a stop ends with a backup. A node that has none yet may be stopping to join a cluster:
// its backup would be that of another broker, and lack the cluster's key.
enum class LastBackup { never, unless_first, always };

class Controller {
public:
    // `instance` is unique to this controller's life.
    Controller(const Node& node, std::string instance);

    // The plugin's requests.

    // Looks at the settings and the clock now, and returns when that is done.
    Task<> look();
    ActivityStatus status(Activity activity) const;
    // Whether any step of a round, a copy or a notification is running here.
    bool is_busy() const;
    // Does now what the schedule does, with upkeep on all members. Returns the round's ID.
    Outcome<std::string> start_round();
    RoundLog& rounds() { return coordinator_.rounds(); }
    void backup_finished(const FinishedBackup& backup);
    const std::optional<NotificationFailure>& notification_failure() const {
        return notifier_.failure();
    }
    // The next copy looks at the whole destination.
    void review_copies() { copier_.demand_upkeep(); }
    // Before the plugin stops: starts nothing more, except a last round if that is wanted.
    Task<RoundResult> finish(LastBackup wanted);

    // The requests of other members.

    Task<Failures> await_part(std::string backup);
    Task<Failures> copy_again(std::string backup) {
        return coordinator_.copy_again(std::move(backup));
    }
    Task<bool> make_room();
    Task<std::string> unchanged_since(std::string backup) {
        return copier_.unchanged_since(std::move(backup));
    }
    const std::string& instance() const { return copier_.instance(); }
    // A user has started a round.
    void demand_upkeep();
    void expect_stop_of_member() { notifier_.expect_failures(); }

private:
    Task<> keep_time();
    Task<> start_due_backup();
    Task<> start_due_drill();
    Task<> drain_spools();
    Instant next_look() const;
    Instant rested_at() const;
    bool can_start_overdue_backup() const;
    Task<> catch_up();
    Task<Outcome<bool>> has_missed_backup();
    Task<> run_drill();
    Task<Outcome<>> drill_newest_backup();
    void report_skipped(Activity activity);

    const Node node_;
    Settings settings_;  // as of the last look
    RoundMemory memory_;
    Notifier notifier_;
    Copier copier_;
    Follower follower_;
    Timetable backups_;
    Timetable drills_;
    Coordinator coordinator_;

    std::uint64_t requested_looks_ = 0;
    std::uint64_t finished_looks_ = 0;
    bool has_booted_ = false;
    bool is_stopping_ = false;

    Instant backup_rested_at_;
    Instant too_slow_at_;
    bool is_drilling_ = false;
    std::optional<LastRun> last_drill_;

    Instant spools_checked_until_;
    std::optional<Instant> spool_backup_at_;  // while a spool needs one
    Instant gap_backup_at_;
    TaskGroup tasks_;
};

}  // namespace hot_backup::controller
