#include "sidecar/controller/controller.hpp"

#include "sidecar/controller/pacing.hpp"

#include <algorithm>

namespace hot_backup::controller {
namespace {

using namespace std::chrono_literals;

constexpr Duration look_interval = 5s;
constexpr Duration look_interval_in_boot = 1s;
constexpr Duration too_slow = 1min;
// After how long a spool that is still half full starts another backup, and the same for gaps.
constexpr Duration spool_retry = 1min;
constexpr Duration gap_retry = 5min;
// How long a missed backup waits for the other members to boot, and how often it asks.
constexpr Duration boot_patience = 10min;
constexpr Duration catch_up_interval = 30s;

}  // namespace

Controller::Controller(const Node& node, std::string instance)
    : node_(node),
      notifier_(node_),
      copier_(node_, notifier_, instance),
      follower_(node_, copier_, notifier_, memory_),
      backups_(node.plugin, Activity::backup),
      drills_(node.plugin, Activity::drill),
      coordinator_(node_, copier_, notifier_, memory_, std::move(instance),
                   [this] { return backups_.next(); }),
      tasks_(node.loop) {
    tasks_.spawn(keep_time());
}

Task<> Controller::look() {
    co_await node_.loop.until(
        [this, wanted = ++requested_looks_] { return finished_looks_ >= wanted; });
}

ActivityStatus Controller::status(Activity activity) const {
    if (activity == Activity::drill) {
        return {drills_.schedule().text, drills_.next(), is_drilling_, last_drill_};
    }
    return {backups_.schedule().text, backups_.next(), coordinator_.is_running(),
            coordinator_.last_run()};
}

bool Controller::is_busy() const {
    return coordinator_.is_running() || follower_.is_busy() || copier_.is_busy() ||
           notifier_.is_busy();
}

Outcome<std::string> Controller::start_round() {
    if (coordinator_.is_running() || is_stopping_) {
        return std::unexpected(StepError{"busy", "a scheduled backup is already running",
                                         "Wait until it has finished."});
    }
    node_.members.demand_upkeep();
    demand_upkeep();
    memory_.upkeep_at = {};
    too_slow_at_ = node_.loop.now() + too_slow;
    return coordinator_.start(Occasion::requested);
}

void Controller::backup_finished(const FinishedBackup& backup) {
    backup_rested_at_ = node_.loop.now() + rest_after_backup(settings_, backup.duration);
    if (backup.is_scheduled && !backup.coordinator.empty()) {
        coordinator_.cancel_retry();
    }
    follower_.add(backup);
}

Task<RoundResult> Controller::finish(LastBackup wanted) {
    is_stopping_ = true;
    coordinator_.cancel_retry();
    notifier_.expect_failures();
    node_.members.announce_stop();
    if (wanted == LastBackup::never) {
        co_return RoundResult();
    }
    if (wanted == LastBackup::unless_first && !coordinator_.has_started_any()) {
        const auto list = co_await node_.backups.list();
        if (list && !list->newest_start) {
            co_return RoundResult();
        }
    }
    // A round that is running may have passed its instant.
    co_await node_.loop.until([this] { return !coordinator_.is_running(); });
    co_return (co_await rounds().await_result(coordinator_.start(Occasion::last))).value();
}

Task<Failures> Controller::await_part(std::string backup) {
    const auto result = co_await follower_.await_result(std::move(backup));
    if (!result) {
        const auto settings = co_await node_.plugin.settings();
        co_return Failures{missing_result(settings.node)};
    }
    co_return result->failures;
}

void Controller::demand_upkeep() {
    copier_.demand_upkeep();
    memory_.is_demanded = true;
}

Task<bool> Controller::make_room() {
    Round round(node_, copier_, memory_, co_await node_.plugin.settings());
    co_return co_await round.make_room();
}

Task<> Controller::keep_time() {
    for (;;) {
        const auto requested = requested_looks_;
        const bool was_paused = settings_.is_paused;
        settings_ = co_await node_.plugin.settings();
        // A member may have missed the round of an earlier demand.
        if (settings_.is_paused && !was_paused) {
            memory_.is_demanded = false;
        }
        co_await backups_.update(settings_);
        co_await drills_.update(settings_);
        if (settings_.is_booted && !std::exchange(has_booted_, true)) {
            tasks_.spawn(catch_up());
        }
        if (has_booted_) {
            co_await start_due_backup();
            co_await start_due_drill();
            if (requested > finished_looks_ || node_.loop.now() >= spools_checked_until_) {
                co_await drain_spools();
            }
        }
        node_.plugin.report_plan(backups_.next(), drills_.next());
        finished_looks_ = requested;
        co_await node_.loop.until(
            [this] { return requested_looks_ > finished_looks_ || can_start_overdue_backup(); },
            next_look());
    }
}

Task<> Controller::start_due_backup() {
    if (!backups_.is_due() || is_stopping_) {
        co_return;
    }
    const auto now = node_.loop.now();
    if (settings_.is_frequent && !can_start_overdue_backup()) {
        // It stays due.
        if (coordinator_.is_running() && now >= too_slow_at_) {
            too_slow_at_ = now + too_slow;
            report_skipped(Activity::backup);
        }
        co_return;
    }
    // First, because a round that fails at once plans its retry by the next one.
    co_await backups_.advance();
    if (coordinator_.is_running()) {
        report_skipped(Activity::backup);
    } else if (!is_stopping_) {
        too_slow_at_ = now + too_slow;
        coordinator_.start(Occasion::due);
    }
}

Task<> Controller::start_due_drill() {
    if (!drills_.is_due() || is_stopping_) {
        co_return;
    }
    if (is_drilling_) {
        report_skipped(Activity::drill);
    } else {
        tasks_.spawn(run_drill());
    }
    co_await drills_.advance();
}

// The spools of a cluster fill at the same time and one backup drains them all, so the nodes take
// turns.
Task<> Controller::drain_spools() {
    const auto spools = co_await node_.plugin.spools();
    const auto now = node_.loop.now();
    spools_checked_until_ = now + look_interval / 2;
    if (!spools.is_half_full && !(spools.has_gap && now >= gap_backup_at_)) {
        spool_backup_at_.reset();
        co_return;
    }
    const auto due = spool_backup_at_.value_or(now + look_interval * spools.earlier_nodes);
    spool_backup_at_ = due;
    if (now < due || coordinator_.is_running() || spools.is_backing_up || is_stopping_) {
        co_return;
    }
    if (spools.is_half_full) {
        node_.plugin.log(LogLevel::info, "starting a backup: the spool is half full");
        spool_backup_at_ = now + spool_retry;
    } else {
        node_.plugin.log(LogLevel::info, "starting a backup: a log has a gap");
        gap_backup_at_ = now + gap_retry;
    }
    too_slow_at_ = now + too_slow;
    coordinator_.start(Occasion::requested);
}

Instant Controller::next_look() const {
    const auto now = node_.loop.now();
    auto look = now + (has_booted_ ? look_interval : look_interval_in_boot);
    for (const auto* timetable : {&backups_, &drills_}) {
        if (const auto next = timetable->next(); next && !timetable->is_due()) {
            look = std::min(look, settings_.read_at + (*next - settings_.time));
        }
    }
    return backups_.is_due() && rested_at() > now ? std::min(look, rested_at()) : look;
}

Instant Controller::rested_at() const {
    return std::max(backup_rested_at_, coordinator_.copies_awaited_until());
}

bool Controller::can_start_overdue_backup() const {
    return has_booted_ && !is_stopping_ && backups_.is_due() && !coordinator_.is_running() &&
           node_.loop.now() >= rested_at();
}

// After a restart of the cluster, the elected node makes the backup once all members are up. If
// only this node was down, the elected one has missed nothing, so this one takes over in the end.
// Any other round that this node starts meanwhile takes the place of the missed one.
Task<> Controller::catch_up() {
    const auto deadline = node_.loop.now() + boot_patience;
    const auto is_needless = [this] {
        return coordinator_.has_started_any() || !backups_.next() || settings_.is_frequent ||
               is_stopping_;
    };
    while (!is_needless()) {
        const auto has_missed = co_await has_missed_backup();
        if (has_missed == false) {
            co_return;
        }
        bool is_turn = has_missed && node_.loop.now() >= deadline;
        if (!has_missed) {
            // The disk may be mounted after the node has started.
            node_.plugin.log(
                LogLevel::warning,
                "cannot determine yet whether a backup was missed: " + has_missed.error().text());
        } else if (!is_turn) {
            const bool are_all_running = co_await node_.members.are_all_running();
            const auto elected = co_await node_.members.elect(Activity::backup);
            is_turn = are_all_running && elected == settings_.node;
        }
        if (is_turn && !is_needless()) {
            node_.plugin.log(LogLevel::info, "a scheduled backup was missed: running it now");
            coordinator_.start(Occasion::missed);
        }
        co_await node_.loop.until(is_needless, node_.loop.now() + catch_up_interval);
    }
}

// Without a backup, or with one from the future, nothing is known to be missed.
Task<Outcome<bool>> Controller::has_missed_backup() {
    const auto list = co_await node_.backups.list();
    if (!list) {
        co_return std::unexpected(list.error());
    }
    if (!list->newest_start) {
        co_return false;
    }
    const auto due = co_await node_.plugin.next_due(Activity::backup, *list->newest_start);
    co_return due <= settings_.time_at(node_.loop.now());
}

Task<> Controller::run_drill() {
    is_drilling_ = true;
    const auto elected = co_await node_.members.elect(Activity::drill);
    if (elected == settings_.node) {
        const auto drilled = co_await drill_newest_backup();
        last_drill_ = {settings_.time_at(node_.loop.now()), !drilled};
        if (!drilled) {
            node_.plugin.report_failure(Step::drill, drilled.error());
            notifier_.failed(Step::drill, drilled.error(), settings_);
        }
    } else {
        node_.plugin.log(LogLevel::info,
                         "a restore drill of the cluster is due: " + elected + " runs it");
    }
    is_drilling_ = false;
}

Task<Outcome<>> Controller::drill_newest_backup() {
    const auto list = co_await node_.backups.list();
    if (!list) {
        co_return std::unexpected(list.error());
    }
    if (list->to_drill.empty()) {
        co_return std::unexpected(
            StepError{"not_found", "there is no verified backup of this node to boot",
                      "Create a backup, or run `rabbitmq-hot-backup verify latest`."});
    }
    co_return co_await node_.plugin.drill(list->to_drill);
}

void Controller::report_skipped(Activity activity) {
    const std::string name = activity == Activity::backup ? "backup" : "restore drill";
    node_.plugin.report_skipped(
        activity,
        {"busy", "a scheduled " + name + " was skipped: the previous one is still running",
         "Check what the running job is waiting for, or schedule it less often."});
}

}  // namespace hot_backup::controller
