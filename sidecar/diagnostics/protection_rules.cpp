#include "sidecar/diagnostics/protection_rules.hpp"

#include "sidecar/base/quantity.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/check_applied.hpp"
#include "sidecar/diagnostics/check_backups.hpp"
#include "sidecar/diagnostics/check_copy.hpp"
#include "sidecar/diagnostics/check_standby.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

#include <charconv>

namespace hot_backup {
namespace {

constexpr std::chrono::minutes overdue_backup_grace{10};
constexpr std::chrono::minutes overdue_copy_grace{60};
constexpr std::chrono::days drill_validity{90};

constexpr const char* run_schedule_now = "Run `rabbitmq-hot-backup run-now`.";

std::string time_ago(Timestamp time) {
    return format_age(std::chrono::floor<std::chrono::seconds>(now() - time)) + " ago";
}

// A mere record of a copy names no parts, and vouches only for the node's own.
PartBackups parts_known_to(const std::string& node, const BackupFacts& facts) {
    if (facts.parts.newest.empty() && facts.last_complete()) {
        return {{node, facts.last_complete()}};
    }
    return facts.parts.newest;
}

}  // namespace

CheckResult ProtectionRules::plugin() {
    if (!node) {
        return CheckResult::needs("the node");
    }
    Broker broker = connect_to_plugin(access);
    const auto& identity = broker.identity();
    plugin_ = {node->plugin_facts(), identity.state,
               identity.members.size() > 1 ? std::optional(node->member_setup()) : std::nullopt,
               find_active_standby(broker)};
    settings_ = node->settings();
    // One node runs the drills of a cluster, and records them in its own repository.
    for (const auto& text : plugin_->member ? node->facts_of_peers() : std::vector<std::string>()) {
        if (const auto facts = decode_backup_facts(text);
            facts && facts->drill.time > plugin_->drill.time &&
            settings_.value("schedule.scope") == "cluster") {
            plugin_->drill = facts->drill;
        }
    }
    if (const auto error = node->background_error()) {
        throw Error(*error);
    }
    if (!plugin_->features_off.empty()) {
        return {CheckResult::warning, joined(plugin_->features_off, "; "),
                "Install a version of the plugin that supports this RabbitMQ.", "feature_off"};
    }
    return {CheckResult::ok,
            "version " + identity.plugin_version + " on RabbitMQ " + identity.rabbitmq_version};
}

CheckResult ProtectionRules::settings() {
    // The files of a node on another machine are not here. A node in /usr/lib/rabbitmq reports its
    // home as "/usr/lib/rabbitmq/plugins:HOME".
    const auto home = node ? node->boot_path("rabbitmq_home") : "";
    const bool is_local = own_access(home.substr(home.rfind(':') + 1)).exists;
    files_ = find_settings_files(is_local ? &*node : nullptr);
    // Another machine may have the same installation, but not this node's data directory.
    has_own_files_ = is_local && (own_access(node->boot_path("mnesia_dir")).exists ||
                                  own_access(node->boot_path("data_dir")).exists);
    if (!plugin_) {
        settings_ = read_settings(files_);
    }
    if (settings_.problems.empty()) {
        return {};
    }
    return {CheckResult::failed, joined(settings_.problems, "; "),
            "Correct it in the configuration file, or with `rabbitmqctl set_hot_backup`.",
            "settings_invalid"};
}

CheckResult ProtectionRules::applied() {
    if (!plugin_ || !has_own_files_) {
        return CheckResult::needs(plugin_ ? "the node's files" : "the plugin");
    }
    return check_applied_settings(files_, *node);
}

// The destination is not configured, so its problems are only warnings.
CheckResult ProtectionRules::manual_copies(const CopyReader& read) {
    const auto& last = backups->manual_copy;
    CheckResult none{CheckResult::warning, "the backups are only on this machine",
                     "Run `rabbitmqctl set_hot_backup copy_to LOCATION`, with a directory on "
                     "another machine's storage or s3://BUCKET/PREFIX.",
                     "no_copy"};
    if (last.backup.empty() || now() - last.time > max_age()) {
        return none;
    }
    try {
        const auto copy = read(last.destination, true).value_or(JudgedRepository());
        auto result = check_copy(last.destination, copy, {max_age()}, "");
        if (result.status == CheckResult::ok) {
            auto absent = absent_parts(last.destination, copy);
            if (absent.status == CheckResult::failed) {
                absent.status = CheckResult::warning;
            }
            result.add(absent);
            result.add(place_copy(last.destination, copy));
            return result;
        }
        none.message = "the last copy is not usable: " + result.message;
    } catch (const Error& error) {
        return {CheckResult::warning,
                "the copy in " + last.destination + " cannot be checked: " + error.what(),
                error.hint(), "copy_unchecked"};
    }
    return none;
}

CheckResult ProtectionRules::place_copy(const Path& destination, const JudgedRepository& copy) {
    copy_ = copy;
    auto own = plugin_ && plugin_->limits && has_own_files_ ? plugin_->limits->directories
                                                            : std::vector<Path>();
    own.push_back(*location);
    if (is_remote) {
        own.clear();  // the repository survives the loss of this disk
    }
    if (const auto reason = why_not_off_site(destination, own)) {
        return {CheckResult::warning, *reason,
                "Set hot_backup.copy_to to another machine's storage, or s3://BUCKET/PREFIX.",
                "copy_on_same_disk"};
    }
    is_copy_off_site_ = true;
    is_copy_remote_ = is_remote_storage(destination);
    return {CheckResult::skipped, ""};
}

// A cached listing lacks the parts that other members have copied since. A fresh one lacks those
// that are on their way, which only the members' reports can tell from lost ones.
CheckResult ProtectionRules::absent_parts(const Path& place, const BackupFacts& facts) const {
    auto result = check_absent_parts(place, facts, {max_age(), demanded_age.has_value()});
    if (is_cached || (cluster_ && result.status == CheckResult::warning)) {
        return {CheckResult::skipped, ""};
    }
    return result;
}

CheckResult ProtectionRules::copies(const CopyReader& read) {
    const auto destination = settings_.value("copy_to");
    if (destination.empty() && !skip_jobs() && backups && !is_elsewhere()) {
        return manual_copies(read);
    }
    if (destination.empty() || !is_configured) {
        return {CheckResult::skipped, "hot_backup.copy_to is not set for this repository"};
    }
    if (absolute_directory(destination) == location) {
        return {CheckResult::failed, "hot_backup.copy_to is the repository itself",
                "Set it to a location on another machine or disk.", "copy_is_repository"};
    }
    const auto copied = read(destination, false);
    if (is_standby() && !demanded_age) {
        return {CheckResult::skipped, "the node is a standby"};
    }
    CheckResult unchecked{CheckResult::warning,
                          "the state of the copy in " + destination + " is unknown",
                          run_schedule_now, "copy_unchecked"};
    if (!copied) {
        return unchecked;
    }
    auto result = check_copy(
        destination, *copied, {max_age(), demanded_age.has_value(), "never_copied", "copy_too_old"},
        plugin_ ? run_schedule_now
                : "Copy now with `rabbitmq-hot-backup copy --to " + shell_word(destination) + "`.");
    result.add(absent_parts(destination, *copied));
    const auto instant = copied->last_good.instant;
    // A newer backup there resolves a failure, unless only other members have copied it.
    const auto own = parts_known_to(copied->node.node, *copied)[copied->node.node];
    const auto failure = failure_of("copy", "off-site copy", "copy_failing", own.instant);
    result.add(copied->is_listed || failure.status == CheckResult::warning ? failure : unchecked);
    if (copied->last_good && result.status != CheckResult::failed &&
        failure.status == CheckResult::skipped && plugin_ && backups &&
        backups->last_good.id > copied->last_good.id) {
        result.add(overdue("copy", instant, overdue_copy_grace));
    }
    result.add(place_copy(destination, *copied));
    return result;
}

CheckResult ProtectionRules::hooks() {
    std::vector<std::string> paths;
    for (const std::string name : {"hook.before", "hook.after"}) {
        const auto path = settings_.value(name);
        if (path.empty()) {
            continue;
        }
        const auto file = node ? node->access(path) : own_access(path);
        if (!file.is_regular || !file.executable) {
            return {CheckResult::failed,
                    "hot_backup." + name + ": " + path +
                        (file.exists ? " is not an executable file"
                                     : " does not exist, or is not accessible"),
                    "Correct the path, or make the file executable for RabbitMQ's user."};
        }
        paths.push_back(path);
    }
    return paths.empty()
               ? CheckResult{CheckResult::skipped, "no hook is set"}
               : CheckResult{CheckResult::ok, "executable (not run): " + joined(paths, ", ")};
}

CheckResult ProtectionRules::space(const Space& disk) {
    if (disk.total == 0) {
        return {CheckResult::skipped, "the storage reports no limit"};
    }
    const auto minimum = min_free_bytes(disk.total);
    const auto free = format_bytes(disk.available) + " of " + format_bytes(disk.total) + " free";
    if (disk.available < minimum) {
        return {CheckResult::failed, free + "; scheduled backups need " + format_bytes(minimum),
                "Delete old backups with `prune`, add space, or lower hot_backup.min_free_space.",
                "space_low"};
    }
    CheckResult result;
    result.add({CheckResult::ok, free});
    for (const Path& directory : {location.value_or(""), Path(settings_.value("copy_to"))}) {
        result.add(shared_disk(directory));
    }
    return result;
}

CheckResult ProtectionRules::shared_disk(const Path& directory) const {
    if (!plugin_ || !plugin_->limits || !has_own_files_ || !directory.is_absolute()) {
        return {CheckResult::skipped, ""};
    }
    const auto existing = nearest_existing(directory);
    const auto reserve = disk_reserve(*plugin_->limits, existing);
    if (reserve.bytes == 0) {
        return {CheckResult::skipped, ""};
    }
    const auto shared = directory.string() + " is on the node's disk";
    if (reserve.is_too_small) {
        return {CheckResult::warning, shared + ", which is too small for a full write-ahead log",
                "Lower raft.wal_max_size_bytes (from RabbitMQ 4.3: "
                "quorum_queue.wal_max_size_bytes), or enlarge the disk.",
                "space_low"};
    }
    const auto reserved = shared + ", where " + format_bytes(reserve.bytes) + " must remain free";
    if (posix_file_system().space(existing).available < reserve.bytes + disk_margin) {
        return {CheckResult::warning, reserved + ", so it has little or no room left",
                "Delete old backups with `prune`, or move them to another disk.", "space_low"};
    }
    return {CheckResult::ok, reserved};
}

void ProtectionRules::report_remaining(const CheckListener& report) {
    const auto run = [&](const char* item, const auto& rule) {
        run_check_item(item, rule, report);
    };
    const bool follows = is_configured && is_standby() && !demanded_age;
    const CheckResult on_standby{CheckResult::skipped, "the node is a standby"};
    run("backup", [&] { return follows ? on_standby : backup(); });
    report("messages", backups && !follows ? messages() : CheckResult::needs("a backup"));
    run("schedule", [&] { return schedule(); });
    run("verified", [&] { return verified(); });
    run("drill", [&] { return drill(); });
    if (!settings_.value("notify.url").empty()) {
        run("notify", [&] { return notify(); });
    }
    if ((plugin_ && plugin_->spool && is_configured) ||
        (backups && !follows && backups->logged_period.status != CheckResult::skipped)) {
        run("message_log", [&] { return message_log(); });
    }
    if (!skip_jobs()) {
        report("undo_log", check_undo_log(plugin_->undo_spool));
    }
    if (plugin_ && plugin_->standby) {
        run("standby", [&] {
            Broker broker = connect_to_plugin(access);
            return check_active_standby(broker, *plugin_->standby, max_age());
        });
    }
    if (plugin_ && plugin_->member) {
        run("cluster", [&] { return follows ? on_standby : cluster(); });
    }
}

bool ProtectionRules::shares_verdict() const {
    return !skip_jobs() && plugin_->member && settings_.value("schedule.scope") == "cluster";
}

void ProtectionRules::ask_members() try {
    const auto reports = shares_verdict() ? node->member_reports() : Json();
    if (reports.is_object()) {
        cluster_.emplace(reports);
    }
} catch (const Error& error) {
    members_error_ = error;
}

void ProtectionRules::report_members(const CheckListener& report) {
    if (cluster_) {
        cluster_->refresh(node->name(), member_facts());
        report("members", cluster_->check_others(node->name()));
    } else if (members_error_) {
        report("members", {CheckResult::warning, members_error_->what(), members_error_->hint(),
                           "member_unchecked"});
    }
}

MemberFacts ProtectionRules::member_facts() const {
    MemberFacts facts;
    facts.backups = backups.value_or(JudgedRepository());
    facts.drill = last_drill();
    facts.is_logging = is_logging();
    facts.accepted_warnings = settings_.value("accepted_warnings");
    const auto name = node->name();
    facts.copied = parts_known_to(name, copy_);
    if (copy_.is_listed && copy_.last_good) {
        // With a shared repository, the last copy may be that of a backup without this node.
        const bool has_all_nodes =
            facts.backups.last_good.flaws.empty() && copy_.last_good.flaws.empty();
        facts.own_copy = has_all_nodes ? copy_.last_good.id : "";
        facts.overrules_peers = !is_restorable(copy_) || !copy_.failure.empty();
        facts.is_exposed = !is_copy_off_site_ && !off_site();
    }
    if (const auto place = off_site()) {
        facts.off_site = parts_known_to(name, place->facts);
        facts.is_remote = place->is_remote;
    }
    return facts;
}

CheckResult ProtectionRules::backup() const {
    if (!backups) {
        return without_backups;
    }
    auto newest = check_backups(
        *backups, {max_age(), demanded_age.has_value(), "no_backup", "backup_too_old"},
        is_configured ? "Run `rabbitmqctl hot_backup`."
                      : "Run `rabbitmq-hot-backup create -r " + shell_word(*location) + "`.");
    if (newest.status == CheckResult::failed) {
        return newest;
    }
    CheckResult result;
    result.add(newest);
    result.add(absent_parts(*location, *backups));
    return result;
}

CheckResult ProtectionRules::messages() const {
    if (backups->messages.status == CheckResult::skipped && backups->last_good && !skip_jobs()) {
        return {CheckResult::warning, backups->messages.message, "Run `rabbitmqctl hot_backup`.",
                "uncounted_queues"};
    }
    return backups->messages;
}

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
        result.add(overdue("backup", backups->last_good.instant, overdue_backup_grace));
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
    if (failure.status == CheckResult::warning) {
        failure.fix += " Then run " + command + '.';
        return failure;
    }
    const bool has_run = !last.backup.empty();
    const auto outcome = has_run ? last.backup + (last.passed ? " passed" : " failed") +
                                       " a restore drill " + time_ago(last.time)
                                 : "no restore drill is on record";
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

CheckResult ProtectionRules::message_log() const {
    return check_message_log(
        {plugin_ && is_configured ? plugin_->spool : std::nullopt, !settings_.next_backups.empty(),
         plugin_ && plugin_->member && plugin_->member->schedule_needs_all_nodes},
        backups.value_or(JudgedRepository()));
}

CheckResult ProtectionRules::cluster() const {
    if (!backups) {
        return CheckResult::needs("the repository");
    }
    auto setup = *plugin_->member;
    setup.has_backups_elsewhere =
        is_elsewhere() || off_site() || (is_configured && !settings_.value("copy_to").empty());
    CheckResult result;
    result.add(check_member_setup(setup));
    result.add(backups->format);
    return result;
}

bool ProtectionRules::is_standby() const {
    return plugin_ ? plugin_->standby.has_value() : !settings_.value("standby.repository").empty();
}

DrillFact ProtectionRules::last_drill() const {
    const auto recorded = backups ? backups->drill : DrillFact();
    return !skip_jobs() && plugin_->drill.time > recorded.time ? plugin_->drill : recorded;
}

CheckListener ProtectionRules::with_acceptance(const CheckListener& report) const {
    return [this, report](const char* item, CheckResult result) {
        result.accept(item, settings_.value("accepted_warnings"));
        report(item, result);
    };
}

OrderedJson ProtectionRules::outcome() const {
    if (is_configured && is_standby()) {
        return nullptr;
    }
    if (cluster_) {
        return cluster_->report().outcome;
    }
    std::optional<OffsiteBackup> elsewhere;
    if (const auto place = off_site()) {
        elsewhere = {place->facts.last_complete().instant, place->is_remote};
    }
    return describe_protection(
        {backups.value_or(JudgedRepository()), elsewhere, last_drill(), is_logging()});
}

bool ProtectionRules::is_logging() const {
    return is_configured && plugin_ && plugin_->spool && plugin_->spool->problem.empty() &&
           !plugin_->spool->dropping;
}

std::optional<ProtectionRules::OffsitePlace> ProtectionRules::off_site() const {
    if (backups && is_elsewhere() && is_restorable(*backups) && backups->last_complete()) {
        return OffsitePlace{*backups, is_remote};
    }
    if (is_copy_off_site_ && copy_.is_listed && is_restorable(copy_) && copy_.last_complete()) {
        return OffsitePlace{copy_, is_copy_remote_};
    }
    return std::nullopt;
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
    if (skip_jobs() || !plugin_->failures.contains(kind) ||
        plugin_->failures.at(kind).time < resolved_at) {
        return CheckResult::needs("a failure");
    }
    const auto& [time, message, hint] = plugin_->failures.at(kind);
    return {CheckResult::warning,
            std::string("the last ") + what + " failed " + time_ago(time) + ": " + message,
            hint.empty() ? "See the broker's log." : hint, code};
}

CheckResult ProtectionRules::overdue(const std::string& kind, Timestamp newest,
                                     std::chrono::minutes grace) {
    const auto due = node->due_after(newest);
    if (!due || now() < *due + grace || std::ranges::count(node->running_jobs(), kind) > 0) {
        return CheckResult::needs("a missed run");
    }
    return {CheckResult::warning, "a " + kind + " was due " + time_ago(*due), run_schedule_now,
            kind + "_overdue"};
}

std::uint64_t ProtectionRules::min_free_bytes(std::uint64_t total) {
    if (plugin_) {
        return node->min_free_bytes(total);
    }
    const auto text = settings_.value("min_free_space");
    if (const auto bytes = parse_size(text)) {
        return *bytes;
    }
    std::uint64_t percent = 5;  // the default
    std::from_chars(text.data(), text.data() + text.size(), percent);
    return total / 100 * std::min<std::uint64_t>(percent, 100);
}

std::chrono::seconds ProtectionRules::longest_interval() const {
    std::chrono::microseconds interval{0};
    const auto& runs = settings_.next_backups;
    for (std::size_t run = 1; run < runs.size(); ++run) {
        interval = std::max(interval, runs[run] - runs[run - 1]);
    }
    return std::chrono::ceil<std::chrono::seconds>(interval);
}

// A day, or the longest interval of the schedule, and two hours for the backup itself.
std::chrono::seconds ProtectionRules::max_age() const {
    return demanded_age.value_or(
        std::max<std::chrono::seconds>(std::chrono::hours(24), longest_interval()) +
        std::chrono::hours(2));
}

}  // namespace hot_backup
