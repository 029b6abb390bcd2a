#include "sidecar/controller/round.hpp"

#include "sidecar/controller/pacing.hpp"

#include <format>

namespace hot_backup::controller {
namespace {

// How long a round waits for a running check, or for the verifications of other nodes.
constexpr std::chrono::minutes check_patience{10};
// The latter with a frequent schedule, whose next backup must not wait for another node's drill.
constexpr std::chrono::seconds frequent_patience{10};
constexpr std::chrono::seconds poll_interval{1};
// The node logs each refusal of a backup.
constexpr std::chrono::seconds refusal_pause{30};
// The disk may be slow to answer just after a backup.
constexpr int manifest_attempts = 10;
constexpr std::size_t longest_backlog = 1000;

StepError unverified_part_error(const std::string& node, const std::string& backup) {
    return {.message = "nothing was deleted: the part of " + node + " in backup " + backup +
                       " has not passed verification",
            .hint = "See that node's log, and verify the backup there."};
}

}  // namespace

void RoundMemory::add_to_backlog(const std::string& backup) {
    backlog.insert(backup);
    if (backlog.size() > longest_backlog) {
        backlog.erase(backlog.begin());
    }
}

Round::Round(const Node& node, Copier& copier, RoundMemory& memory, Settings settings,
             RoundPace pace)
    : node_(node),
      copier_(copier),
      memory_(memory),
      settings_(std::move(settings)),
      pace_(pace),
      is_upkeep_due_(pace == RoundPace::ordinary &&
                     (!settings_.is_frequent || node.loop.now() >= memory.upkeep_at)) {}

Task<RoundResult> Round::back_up() {
    if (co_await run_hook("before", settings_.before_hook, {})) {
        if (co_await create_backup()) {
            co_await write_hook_note();
            co_await verify_and_copy();
        }
    }
    co_await keep_up(node_.loop.now());
    co_await run_after_hook();
    co_return report();
}

Task<RoundResult> Round::follow(std::string backup, std::string coordinator) {
    const auto began = node_.loop.now();
    if (is_upkeep_due_ || memory_.coordinator != coordinator) {
        memory_.is_shared = co_await node_.backups.has_part(backup, coordinator);
        memory_.coordinator = coordinator;
    }
    if (!memory_.is_shared) {
        backup_ = {std::move(backup), true};
        co_await verify_and_copy();
        co_await keep_up(node_.loop.now());
        co_return report();
    }
    // The coordinator also copies this node's part, unless it has no destination.
    bool is_left_to_it = settings_.destination.empty();
    if (!is_left_to_it) {
        is_left_to_it = co_await node_.members.makes_copies(coordinator);
    }
    if (is_left_to_it) {
        co_await copier_.leave_to(coordinator);
    } else {
        copier_.request(backup, copy_retention());
    }
    is_verified_ = false;  // not by this node, so the coordinator prunes
    co_await keep_up(began);
    co_return report();
}

Task<bool> Round::make_room() {
    const auto list = co_await node_.backups.list();
    backup_ = {list ? list->last_verified : "", true};
    co_await prune({});
    report();
    co_await node_.backups.review_list();
    if (deleted_ > 0) {
        node_.plugin.log(LogLevel::warning,
                         std::format("too little space for a backup, so retention was applied "
                                     "first and deleted {} backups",
                                     deleted_));
    }
    co_return deleted_ > 0;
}

Task<bool> Round::run_hook(const char* when, const std::string& path,
                           std::vector<std::string> variables) {
    if (path.empty()) {
        co_return true;
    }
    variables.push_back(std::string("HOT_BACKUP_HOOK=") + when);
    variables.push_back("HOT_BACKUP_NODE=" + settings_.node);
    variables.push_back("HOT_BACKUP_REPOSITORY=" + settings_.repository);
    const auto began = node_.loop.now();
    auto ended = co_await node_.plugin.run_hook(path, std::move(variables), settings_.hook_timeout);
    const std::chrono::duration<double> time = node_.loop.now() - began;
    note_ = {std::format("hook {} the backup, {}: {}, in {:.1f} s", when, path,
                         ended ? "done" : "failed: " + ended.error().message, time.count()),
             settings_.time_at(began)};
    if (!ended) {
        // The status then shows the hook's failure with the job that has failed before it.
        ended.error().job = failures_.empty() ? 0 : failures_.front().error.job;
        fail(Step::hook, ended.error());
    }
    co_return ended.has_value();
}

// It always runs. A failed retention is no failure of the backup.
Task<> Round::run_after_hook() {
    if (settings_.after_hook.empty()) {
        co_return;
    }
    const bool has_failed = !failures_.empty() && failures_.front().step != Step::prune;
    const auto manifest = co_await find_manifest();
    std::vector<std::string> variables{
        "HOT_BACKUP_ID=" + backup_.id, "HOT_BACKUP_MANIFEST=" + manifest,
        std::string("HOT_BACKUP_OUTCOME=") + (has_failed ? "failed" : "done"),
        "HOT_BACKUP_ERROR=" + (has_failed ? failures_.front().error.text() : "")};
    co_await run_hook("after", settings_.after_hook, std::move(variables));
    co_await write_hook_note();
}

Task<> Round::write_hook_note() {
    const auto note = std::exchange(note_, std::nullopt);
    if (note && !backup_.id.empty()) {
        co_await node_.backups.note(backup_.id, note->text, note->time);
    }
}

Task<std::string> Round::find_manifest() {
    if (backup_.id.empty()) {
        co_return std::string();
    }
    for (int attempt = 0; attempt < manifest_attempts; ++attempt) {
        if (auto path = co_await node_.backups.manifest_path(backup_.id); !path.empty()) {
            co_return path;
        }
        co_await node_.loop.sleep(poll_interval);
    }
    node_.plugin.log(LogLevel::warning, "cannot pass the manifest path of backup " + backup_.id +
                                            " to the hook: the repository cannot be listed");
    co_return std::string();
}

Task<bool> Round::create_backup() {
    if (co_await attempt_backup()) {
        co_return true;
    }
    if (!failures_.back().error.is_disk_full()) {
        co_return false;
    }
    if (!co_await make_room_on_all()) {
        co_return false;
    }
    failures_.clear();
    co_return co_await attempt_backup();
}

Task<bool> Round::attempt_backup() {
    if (const auto space = co_await node_.backups.check_space(); !space) {
        fail(Step::space, space.error());
        co_return false;
    }
    const Duration retry = pace_ == RoundPace::last ? poll_interval : refusal_pause;
    auto created = co_await node_.plugin.back_up(retry);
    if (!created) {
        fail(Step::backup, created.error());
        co_return false;
    }
    backup_ = std::move(*created);
    co_return true;
}

// Any node may be the one that lacks space. One at a time, because they may share a repository.
Task<bool> Round::make_room_on_all() {
    Round own(node_, copier_, memory_, settings_);
    bool has_deleted = co_await own.make_room();
    const auto members = co_await node_.members.running();
    for (const auto& member : members) {
        const bool has_member_deleted = co_await node_.members.make_room(member);
        has_deleted = has_deleted || has_member_deleted;
    }
    co_return has_deleted;
}

Task<> Round::verify_and_copy() {
    // A drill delays the verification, but the other members copy their parts now. That is safe,
    // because a copy checks all that it reads.
    if (settings_.verifies && settings_.is_drilling && !settings_.is_frequent &&
        backup_.is_of_cluster) {
        copier_.request(backup_.id, copy_retention());
    }
    if (co_await verify()) {
        copier_.request(backup_.id, copy_retention());
    }
}

// Oldest first, because a verification skips only the data that was intact in the previous backup.
// Returns false after a failure, but not if it is only postponed.
Task<bool> Round::verify() {
    std::vector<std::string> backups(memory_.backlog.begin(), memory_.backlog.end());
    memory_.backlog.clear();
    if (!settings_.verifies) {
        co_return true;
    }
    backups.push_back(backup_.id);
    const bool waits = !settings_.is_frequent && pace_ == RoundPace::ordinary;
    const Duration patience = waits ? check_patience : Duration(0);
    for (std::size_t next = 0; next < backups.size(); ++next) {
        const auto began = co_await node_.plugin.verify(backups[next], patience, Actor());
        const bool is_of_backlog = next + 1 < backups.size();
        if (began == false) {
            postpone_verification(std::span(backups).subspan(next));
            break;
        }
        // A backup of the backlog may have been deleted.
        if (!began && !(is_of_backlog && began.error().code == "not_found")) {
            fail(Step::verify, began.error());
            co_return false;
        }
    }
    co_return true;
}

void Round::postpone_verification(std::span<const std::string> backups) {
    is_verified_ = false;
    for (const auto& backup : backups) {
        if (settings_.is_frequent) {
            memory_.add_to_backlog(backup);
        } else {
            memory_.verifications.push_back({backup, {"schedule (later)"}});
        }
    }
}

// A log's spool starts rounds even during a pause, whose purpose may be to keep the backups.
bool Round::may_delete() const {
    return pace_ == RoundPace::ordinary && (!settings_.is_paused || memory_.is_demanded);
}

Retention Round::copy_retention() const {
    return may_delete() ? Retention::apply : Retention::skip;
}

Task<> Round::keep_up(Instant began) {
    if (is_upkeep_due_) {
        co_await prune(settings_.is_frequent ? frequent_patience : check_patience);
    }
    memory_.is_demanded = false;
    node_.backups.invalidate_list();
    if (is_upkeep_due_) {
        co_await node_.backups.review_list();
        const auto now = node_.loop.now();
        memory_.upkeep_at = now + rest_after_upkeep(settings_, now - began);
    }
}

// Every deletion in the repository passes these conditions.
Task<> Round::prune(Duration patience) {
    if (!settings_.has_retention || !may_delete() || !failures_.empty() || !is_verified_) {
        co_return;
    }
    if (settings_.verifies && backup_.is_of_cluster && !backup_.id.empty()) {
        if (!co_await await_other_parts(patience)) {
            co_return;
        }
    }
    const auto pruned = co_await node_.backups.prune();
    if (pruned) {
        deleted_ = *pruned;
    } else {
        fail(Step::prune, pruned.error());
    }
}

Task<bool> Round::await_other_parts(Duration patience) {
    using Reason = UnverifiedPart::Reason;
    const auto deadline = node_.loop.now() + patience;
    auto part = co_await node_.backups.unverified_part(backup_.id);
    while (part && part->reason == Reason::later && node_.loop.now() < deadline) {
        co_await node_.loop.sleep(poll_interval);
        part = co_await node_.backups.unverified_part(backup_.id);
    }
    if (!part) {
        co_return true;
    }
    auto error = unverified_part_error(part->node, backup_.id);
    // The end of the round reports a node that has stopped.
    const bool is_left_to_later_round =
        part->reason == Reason::stopped ||
        (part->reason == Reason::later && patience == frequent_patience);
    if (is_left_to_later_round) {
        node_.plugin.log_repeated("postponed", "retention is postponed: " + error.message);
    } else {
        fail(Step::prune, std::move(error));
    }
    co_return false;
}

void Round::fail(Step step, StepError error) {
    failures_.push_back({settings_.node, step, std::move(error)});
}

RoundResult Round::report() const {
    for (const auto& failure : failures_) {
        node_.plugin.report_failure(failure.step, failure.error);
    }
    return {backup_.id, failures_};
}

}  // namespace hot_backup::controller
