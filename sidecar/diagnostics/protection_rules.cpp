#include "sidecar/diagnostics/protection_rules.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/check_applied.hpp"
#include "sidecar/diagnostics/check_backups.hpp"
#include "sidecar/diagnostics/check_copy.hpp"
#include "sidecar/diagnostics/check_standby.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

#include <charconv>

namespace hot_backup {
namespace {

constexpr std::chrono::minutes overdue_copy_grace{60};

}  // namespace

CheckResult ProtectionRules::plugin() {
    if (!node) {
        return CheckResult::needs("the node");
    }
    Broker broker = connect_to_plugin(access);
    const auto& identity = broker.identity();
    if (!evidence) {
        evidence = node->evidence();
    }
    if (evidence->controller_error) {
        throw Error(*evidence->controller_error);
    }
    plugin_ = {*evidence, identity.state, find_active_standby(broker)};
    settings_ = plugin_->settings;
    // One node runs the drills of a cluster, and records them in its own repository.
    for (const auto& text : plugin_->facts_of_peers) {
        if (const auto facts = decode_backup_facts(text);
            facts && facts->drill.time > plugin_->drill.time &&
            settings_.value("schedule.scope") == "cluster") {
            plugin_->drill = facts->drill;
        }
    }
    if (plugin_->program_error) {
        throw Error(*plugin_->program_error);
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
    const bool needs_setup = settings_.problems.front().ends_with("`rabbitmq-hot-backup setup`");
    return {CheckResult::failed, joined(settings_.problems, "; "),
            needs_setup
                ? "Setup copies them from another node. If no node has them, repeat it "
                  "with its original options and files, or after a node restore, run `recover`."
                : "Correct it in the configuration file, or with `rabbitmqctl set_hot_backup`.",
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
                     "Run `rabbitmq-hot-backup setup --copy-to LOCATION`, with a directory on "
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

// Only the plugin knows whether the choice is recorded. `option`: that of `setup` for the place.
CheckResult ProtectionRules::privacy(const Path& place, const BackupFacts& facts,
                                     const char* option) const {
    if (!facts.lacks_privacy || !plugin_ || !is_configured ||
        keys_at_hand().may_create_unencrypted) {
        return {CheckResult::skipped, ""};
    }
    return {
        CheckResult::warning,
        "the backups in " + place.string() + " are not encrypted, and others may read them",
        std::string("Run `rabbitmq-hot-backup setup ") + option +
            " NEW-LOCATION --key-file hot-backup.key --generate-key --replace`. If you trust the "
            "storage, run `rabbitmqctl set_hot_backup unencrypted true` instead.",
        "not_encrypted"};
}

CheckResult ProtectionRules::place_copy(const Path& destination, const JudgedRepository& copy) {
    copy_ = {copy, destination};
    if (!is_destination_responsive) {
        return {CheckResult::skipped, ""};
    }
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
    copy_.is_off_site = true;
    copy_.is_remote = is_remote_storage(destination);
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

CheckResult ProtectionRules::copy_failure(Timestamp resolved_at) const {
    return failure_of("copy", "off-site copy", "copy_failing", resolved_at);
}

// While the destination is unreadable, only the nodes know whether the last copy is too old.
CheckResult ProtectionRules::unreadable_copy(const Error& error) {
    is_copy_unreadable_ = true;
    if (skip_jobs()) {
        return {CheckResult::failed, error.what(), error.hint()};
    }
    const auto reports = node->member_reports();
    auto failure = copy_failure();
    failure.accept("copies", settings_.value("accepted_warnings"));
    const bool is_accepted_outage =
        failure.is_accepted && !demanded_age &&
        std::ranges::all_of(ClusterVerdict(reports).problems(), &CheckResult::is_accepted);
    if (is_accepted_outage) {
        return failure;
    }
    CheckResult result;
    result.add({.status = CheckResult::failed,
                .message = error.what(),
                .fix = error.hint(),
                .is_inconclusive = true});
    for (const auto& problem : problems_in_report(reports.at(node->name()))) {
        if (problem.code == "copy_too_old") {
            result.add(problem);
        }
    }
    return result;
}

CheckResult ProtectionRules::copies(const CopyReader& read) {
    const auto destination = settings_.value("copy_to");
    if (destination.empty() && !skip_jobs() && backups && !is_elsewhere()) {
        return manual_copies(read);
    }
    if (destination.empty() && is_configured && node && !plugin_) {
        return CheckResult::needs("the plugin");  // only it knows the runtime settings
    }
    if (destination.empty() || !is_configured) {
        return {CheckResult::skipped, "hot_backup.copy_to is not set for this repository"};
    }
    if (absolute_directory(destination) == location) {
        return {CheckResult::failed, "hot_backup.copy_to is the repository itself",
                "Set it to a location on another machine or disk.", "copy_is_repository"};
    }
    std::optional<JudgedRepository> copied;
    try {
        copied = read(destination, false);
    } catch (const Error& error) {
        throw_if_interrupted();
        return unreadable_copy(error);
    }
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
    const auto failure = copy_failure(instant_of_own_part(*copied));
    result.add(copied->is_listed || failure.status == CheckResult::warning ? failure : unchecked);
    if (copied->last_good && result.status != CheckResult::failed &&
        failure.status == CheckResult::skipped && plugin_ && backups &&
        backups->last_good.id > copied->last_good.id) {
        result.add(overdue("copy", instant, overdue_copy_grace));
    }
    if (copied->last_good && result.status == CheckResult::ok && knows_appends) {
        result.add(behind_frequent_schedule(instant));
    }
    result.add(place_copy(destination, *copied));
    result.add(privacy(destination, *copied, "--copy-to"));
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
    const auto minimum = min_free_space().of(disk.total);
    const auto free = format_bytes(disk.available) + " of " + format_bytes(disk.total) + " free";
    if (disk.available < minimum) {
        return {CheckResult::failed, free + "; scheduled backups need " + format_bytes(minimum),
                "Delete old backups with `prune`, add space, or lower hot_backup.min_free_space.",
                "space_low"};
    }
    CheckResult result;
    result.add({CheckResult::ok, free});
    result.add(shared_disk(location.value_or("")));
    if (is_destination_responsive) {
        result.add(shared_disk(settings_.value("copy_to")));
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
    if (plugin_ && plugin_->failures.contains("node_restore")) {
        const auto& failure = plugin_->failures.at("node_restore");
        report("restore", {CheckResult::failed, failure.message, failure.hint});
    }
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
    if (shares_verdict()) {
        cluster_.emplace(node->member_reports());
    }
} catch (const Error& error) {
    members_error_ = error;
}

void ProtectionRules::report_members(const CheckListener& report) {
    if (cluster_) {
        cluster_->refresh(node->name(), member_facts(), !is_copy_unreadable_);
        report("members", cluster_->check_others(node->name()));
    } else if (members_error_) {
        report("members", {CheckResult::warning, members_error_->what(), members_error_->hint(),
                           "member_unchecked"});
    }
}

MemberFacts ProtectionRules::member_facts() const {
    auto facts = gather_member_facts(node->name(), places());
    facts.drill = last_drill();
    facts.is_logging = is_logging();
    facts.undo_coverage = undo_coverage();
    facts.accepted_warnings = settings_.value("accepted_warnings");
    facts.recovery_warning = plugin_->recovery_warning;
    facts.clock_steps = plugin_->clock_steps;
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
    result.add(privacy(*location, *backups, "--backup-to"));
    if (!skip_jobs() && plugin_->has_new_key) {
        result.add({CheckResult::warning,
                    "the key has changed, so what you kept for a recovery may open no backup",
                    "Run `rabbitmq-hot-backup setup --recovery-file NEW_FILE`, and keep that file "
                    "away from this machine.",
                    "key_not_kept"});
    }
    return result;
}

CheckResult ProtectionRules::messages() const {
    if (backups->messages.status == CheckResult::skipped && backups->last_good && !skip_jobs()) {
        return {CheckResult::warning, backups->messages.message, "Run `rabbitmqctl hot_backup`.",
                "uncounted_queues"};
    }
    // One backup with transient messages, as from "Back up first", must not vouch for the others.
    const bool schedule_omits_transient =
        !skip_jobs() && !settings_.next_backups.empty() && !plugin_->includes_transient;
    if (!schedule_omits_transient || backups->transient_messages == 0) {
        return backups->messages;
    }
    CheckResult result;
    result.add({CheckResult::warning,
                "the last backup has " +
                    plural(backups->transient_messages, "transient message", "transient messages") +
                    ", which scheduled backups omit",
                "Run `rabbitmqctl set_hot_backup transient_messages true`.", "messages_omitted"});
    if (backups->messages.status != CheckResult::ok) {
        result.add(backups->messages);
    }
    return result;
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
    setup.has_backups_elsewhere = is_elsewhere() || find_offsite_backup(places()) ||
                                  (is_configured && !settings_.value("copy_to").empty());
    CheckResult result;
    result.add(check_member_setup(setup));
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
    return describe_protection({backups.value_or(JudgedRepository()), find_offsite_backup(places()),
                                last_drill(), is_logging(), undo_coverage(),
                                settings_.value("accepted_warnings"),
                                skip_jobs() ? "" : plugin_->recovery_warning,
                                plugin_ ? plugin_->clock_steps : ClockSteps()});
}

bool ProtectionRules::is_logging() const {
    return is_configured && plugin_ && plugin_->spool && plugin_->spool->problem.empty() &&
           !plugin_->spool->dropping;
}

UndoCoverage ProtectionRules::undo_coverage() const {
    return skip_jobs() ? UndoCoverage::none : undo_coverage_of(plugin_->undo_spool);
}

BackupPlaces ProtectionRules::places() const {
    return {
        {backups.value_or(JudgedRepository()), location.value_or(""), is_elsewhere(), is_remote},
        copy_};
}

MinFreeSpace ProtectionRules::min_free_space() const {
    if (plugin_) {
        return plugin_->min_free_space;
    }
    const auto text = settings_.value("min_free_space");
    if (const auto bytes = parse_size(text)) {
        return {.bytes = *bytes};
    }
    std::uint64_t percent = 5;  // the default
    std::from_chars(text.data(), text.data() + text.size(), percent);
    return {.percent = std::min<std::uint64_t>(percent, 100)};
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
