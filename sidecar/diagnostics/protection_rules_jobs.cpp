// The protection rules about the node's jobs: the schedule, verification, drills and notifications.
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/protection_rules.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {
namespace {

constexpr std::chrono::minutes overdue_backup_grace{10};
constexpr std::chrono::minutes frequent_copy_limit{3};
constexpr std::chrono::days drill_validity{90};

std::string time_ago(Timestamp time) {
    return format_age(std::chrono::floor<std::chrono::seconds>(now() - time)) + " ago";
}

}  // namespace

CheckResult ProtectionRules::external_schedule() const {
    if (backups && backups->last_good) {
        const std::chrono::seconds usual(backups->usual_interval);
        const auto limit = usual.count() > 0 ? usual + usual / 10 + overdue_backup_grace : usual;
        if (now() - backups->last_good.instant <= demanded_age.value_or(limit)) {
            return {CheckResult::ok,
                    "backups are started externally, " +
                        (demanded_age ? "within --max-age" : "about every " + format_age(usual))};
        }
    }
    return {CheckResult::warning, "no backup is scheduled",
            "Run `rabbitmq-hot-backup setup`, or `rabbitmqctl set_hot_backup schedule @hourly`.",
            "no_schedule"};
}

CheckResult ProtectionRules::schedule_effect() const {
    const auto interval = longest_interval();
    if (interval > std::chrono::days(8)) {
        return {CheckResult::warning, "up to " + format_age(interval) + " pass between backups",
                "Run `rabbitmqctl set_hot_backup schedule @hourly`.", "schedule_rare"};
    }
    auto rules = plugin_->retention;
    const auto history = std::max(std::chrono::seconds(rules["keep_within"] / 1000),
                                  interval * (rules["keep_last"] - 1));
    const auto reaches_back = [](const auto& rule) {
        return rule.first != "keep_within" && rule.first != "keep_last" && rule.second > 1;
    };
    if (!plugin_->retention.empty() && !plugin_->spool && history < std::chrono::hours(1) &&
        std::ranges::none_of(rules, reaches_back)) {
        return {CheckResult::warning,
                "retention may leave only " + format_age(history) + " to notice a loss",
                "Run `rabbitmqctl set_hot_backup retention.keep_within 1d`.", "short_history"};
    }
    return {CheckResult::skipped, ""};
}

CheckResult ProtectionRules::schedule() {
    if (is_offline && !demanded_age) {
        return {CheckResult::warning, "unknown with --offline",
                "Omit --offline, or state the expected interval with --max-age.",
                "schedule_unchecked"};
    }
    if (auto skipped = skip_jobs()) {
        return *skipped;
    }
    CheckResult result;
    const auto& runs = settings_.next_backups;
    if (runs.empty()) {
        result.add(external_schedule());
    } else {
        result.add({CheckResult::ok,
                    settings_.value("schedule") + ", next at " +
                        iso_time(std::chrono::floor<std::chrono::seconds>(runs.front()))});
    }
    result.add(failure_of("backup", "backup", "backup_failing"));
    if (result.status == CheckResult::ok && backups && backups->last_good) {
        // A backup of this member alone does not replace one of the cluster.
        const bool needs_cluster = shares_verdict() && backups->last_cluster_instant != Timestamp();
        const auto newest =
            needs_cluster ? backups->last_cluster_instant : backups->last_good.instant;
        result.add(overdue("backup", newest, overdue_backup_grace));
    }
    if (!runs.empty()) {
        result.add(schedule_effect());
    }
    if (!plugin_->retention.empty()) {
        result.add(failure_of("prune", "run of the retention", "retention_failing"));
    } else if (!runs.empty() && !is_in_store(*location)) {
        result.add({CheckResult::warning,
                    "no retention rule applies, so backups stop when the disk is full",
                    "Run `rabbitmqctl set_hot_backup retention.keep_within 7d`, which deletes "
                    "older backups.",
                    "no_retention"});
    }
    return result;
}

CheckResult ProtectionRules::verified() const {
    if (auto skipped = skip_checks()) {
        return *skipped;
    }
    const auto& checked = backups->last_checked;
    const bool is_off = !skip_jobs() && !plugin_->verifies;
    CheckResult result;
    // The verification of the newest backup may be about to start.
    if (checked && backups->last_good.instant - checked.instant <= max_age()) {
        result.add({CheckResult::ok, checked.id + " is intact"});
    } else {
        result.add(
            {CheckResult::warning,
             checked ? "no backup after " + checked.id + " has been verified"
                     : "no backup has been verified",
             (skip_jobs() ? "Run `rabbitmq-hot-backup verify " + backups->last_good.id + " -r " +
                                shell_word(*location) + '`'
                          : "Run `rabbitmqctl verify_hot_backup`") +
                 (is_off ? " and `rabbitmqctl set_hot_backup verify_after_backup true`." : "."),
             "not_verified"});
    }
    result.add(failure_of("verify", "verification", "verify_failing", checked.instant));
    return result;
}

CheckResult ProtectionRules::drill() const {
    if (auto skipped = skip_checks()) {
        return *skipped;
    }
    const auto last = last_drill();
    const auto command = skip_jobs()
                             ? "`rabbitmq-hot-backup verify --boot " + backups->last_good.id +
                                   " -r " + shell_word(*location) + '`'
                             : "`rabbitmqctl verify_hot_backup --boot`";
    auto failure =
        failure_of("drill", "restore drill", "drill_failed", last.passed ? last.time : Timestamp());
    const auto* attempt =
        failure.status == CheckResult::warning ? &plugin_->failures.at("drill") : nullptr;
    if (attempt != nullptr && attempt->has_started) {
        failure.fix += " Then run " + command + '.';
        return failure;
    }
    const bool has_run = !last.backup.empty();
    auto outcome = has_run ? last.backup + (last.passed ? " passed" : " failed") +
                                 " a restore drill " + time_ago(last.time)
                           : "no restore drill is on record";
    if (attempt != nullptr) {
        outcome += "; the last attempt did not start: " + attempt->message;
    }
    if (has_run && !last.passed) {
        return {CheckResult::warning, outcome, "Run " + command + ", and read its findings.",
                "drill_failed"};
    }
    const auto when = skip_jobs() ? "" : settings_.value("drill.schedule");
    if (has_run && std::chrono::abs(now() - last.time) <= drill_validity) {
        return {CheckResult::ok, outcome + (when.empty() ? "" : "; scheduled for " + when)};
    }
    return {CheckResult::warning, outcome,
            "Run " + command +
                (skip_jobs() || !when.empty()
                     ? "."
                     : ", and `rabbitmqctl set_hot_backup drill.schedule @weekly`."),
            "no_drill"};
}

CheckResult ProtectionRules::notify() const {
    if (auto skipped = skip_jobs()) {
        return *skipped;
    }
    return plugin_->failures.contains("notify")
               ? failure_of("notify", "notification", "notify_failing")
               : CheckResult{CheckResult::ok, "hot_backup.notify.url is set (not called)"};
}

// Without the plugin, the settings that were changed at runtime are unknown.
std::optional<CheckResult> ProtectionRules::skip_jobs() const {
    if (!plugin_ || !is_configured) {
        return CheckResult::needs(plugin_ ? "the node's own repository" : "the plugin");
    }
    if (is_standby()) {
        return CheckResult{CheckResult::skipped, "the node is a standby"};
    }
    return std::nullopt;
}

std::optional<CheckResult> ProtectionRules::skip_checks() const {
    if (is_configured && is_standby()) {
        return skip_jobs();
    }
    if (!backups || !backups->last_good) {
        return CheckResult::needs("a backup");
    }
    return std::nullopt;
}

// The node does not see the successes of the command line and of other nodes: `resolved_at`.
CheckResult ProtectionRules::failure_of(const char* kind, const char* what, const char* code,
                                        Timestamp resolved_at) const {
    if (skip_jobs() || !plugin_->failures.contains(kind)) {
        return CheckResult::needs("a failure");
    }
    const auto& failure = plugin_->failures.at(kind);
    // A success that is dated in the future was before the clock was set back.
    if (failure.time < resolved_at && resolved_at <= now()) {
        return CheckResult::needs("a failure");
    }
    return {CheckResult::warning,
            std::string("the last ") + what + " failed " + time_ago(failure.time) + ": " +
                failure.message,
            failure.hint.empty() ? "See the broker's log." : failure.hint, code};
}

CheckResult ProtectionRules::behind_frequent_schedule(Timestamp copied) const {
    const auto interval = longest_interval();
    const auto age = std::chrono::floor<std::chrono::seconds>(now() - copied);
    if (interval.count() == 0 || interval >= std::chrono::minutes(1) || age < frequent_copy_limit) {
        return CheckResult::needs("a late copy");
    }
    return {CheckResult::warning,
            "the off-site copy is " + format_age(age) + " old, although a backup is due every " +
                format_age(interval),
            plugin_->has_backed_up
                ? "Backups or copies take too long, so the interval has stretched. See their "
                  "durations in `rabbitmqctl hot_backup_status`, and check the link to the "
                  "destination."
                : "The plugin has just started. Wait for its first rounds.",
            "copy_overdue"};
}

CheckResult ProtectionRules::overdue(const std::string& kind, Timestamp newest,
                                     std::chrono::minutes grace) {
    const auto due = node->due_after(newest);
    if (!due || now() < *due + grace || std::ranges::contains(plugin_->running_jobs, kind)) {
        return CheckResult::needs("a missed run");
    }
    return {CheckResult::warning, "a " + kind + " was due " + time_ago(*due), run_schedule_now,
            kind + "_overdue"};
}

}  // namespace hot_backup
