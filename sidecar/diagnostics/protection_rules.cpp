#include "sidecar/diagnostics/protection_rules.hpp"

#include "sidecar/base/quantity.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/check_applied.hpp"
#include "sidecar/diagnostics/check_backups.hpp"
#include "sidecar/diagnostics/check_standby.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

#include <charconv>

namespace hot_backup {
namespace {

constexpr std::chrono::minutes overdue_backup_grace{10};
constexpr std::chrono::minutes overdue_copy_grace{60};
constexpr std::chrono::days manual_drill_validity{90};

constexpr const char* run_schedule_now =
    "Run the schedule now with `rabbitmqctl eval 'rabbit_hot_backup_schedule:run_now().'`, and see "
    "`rabbitmqctl hot_backup_status` for errors.";

std::string time_ago(Timestamp time) {
    return format_age(std::chrono::floor<std::chrono::seconds>(now() - time)) + " ago";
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
    settings_ = plugin_ ? node->settings() : read_settings(files_);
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

CheckResult ProtectionRules::copies(
    const std::function<std::optional<JudgedRepository>(const Path&)>& read) {
    const auto destination = settings_.value("copy_to");
    if (destination.empty() && !skip_jobs() && backups && !is_elsewhere()) {
        return {CheckResult::warning, "the backups are only on this machine",
                "Run `rabbitmqctl set_hot_backup copy_to LOCATION`, with a directory on another "
                "machine's storage or s3://BUCKET/PREFIX.",
                "no_copy"};
    }
    if (destination.empty() || !is_configured) {
        return {CheckResult::skipped, "hot_backup.copy_to is not set for this repository"};
    }
    if (absolute_directory(destination) == location) {
        return {CheckResult::failed, "hot_backup.copy_to is the repository itself",
                "Set it to a location on another machine or disk.", "copy_is_repository"};
    }
    const auto copied = read(destination);
    if (is_standby() && !demanded_age) {
        return {CheckResult::skipped, "the node is a standby"};
    }
    if (!copied) {
        return CheckResult::needs("the node that makes the copies");
    }
    auto newest = check_backups(
        *copied, {max_age(), demanded_age.has_value(), "never_copied", "copy_too_old"},
        plugin_ ? run_schedule_now
                : "Copy now with `rabbitmq-hot-backup copy --to " + shell_word(destination) + "`.");
    newest.message = destination + ": " + newest.message;
    CheckResult result;
    result.add(newest);
    result.add(copied->format);
    const auto instant = copied->last_good.instant;
    result.add(failure_of("copy", "off-site copy", "copy_failing", instant));
    if (result.status == CheckResult::ok && plugin_ && backups &&
        backups->last_good.id > copied->last_good.id) {
        result.add(overdue("copy", instant, overdue_copy_grace));
    }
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
                "Lower raft.wal_max_size_bytes, or enlarge the disk.", "space_low"};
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
    report("messages", backups && !follows ? backups->messages : CheckResult::needs("a backup"));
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

CheckResult ProtectionRules::backup() const {
    if (!backups) {
        return without_backups;
    }
    return check_backups(
        *backups, {max_age(), demanded_age.has_value(), "no_backup", "backup_too_old"},
        is_configured ? "Run `rabbitmqctl hot_backup`."
                      : "Run `rabbitmq-hot-backup create -r " + shell_word(*location) + "`.");
}

CheckResult ProtectionRules::schedule() {
    if (auto skipped = skip_jobs()) {
        return *skipped;
    }
    CheckResult result;
    const auto& runs = settings_.next_backups;
    if (runs.empty()) {
        result.add({CheckResult::warning, "no backup is scheduled",
                    "Run `rabbitmqctl set_hot_backup schedule @hourly`.", "no_schedule"});
    } else {
        result.add({CheckResult::ok,
                    settings_.value("schedule") + ", next at " +
                        iso_time(std::chrono::floor<std::chrono::seconds>(runs.front()))});
    }
    result.add(failure_of("backup", "backup", "backup_failing"));
    if (result.status == CheckResult::ok && backups && backups->last_good) {
        result.add(overdue("backup", backups->last_good.instant, overdue_backup_grace));
    }
    if (plugin_->has_retention) {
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
    // Retention deletes the record of a drill with its backup, so a schedule has to be enough.
    if (const auto when = settings_.value("drill.schedule"); !when.empty() && !skip_jobs()) {
        return {CheckResult::ok, outcome + "; scheduled for " + when};
    }
    if (has_run && now() - last.time <= manual_drill_validity) {
        return {CheckResult::ok, outcome};
    }
    return {CheckResult::warning, outcome,
            "Run " + command +
                (skip_jobs() ? "." : ", or `rabbitmqctl set_hot_backup drill.schedule @weekly`."),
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
        is_elsewhere() || (is_configured && !settings_.value("copy_to").empty());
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

// A day, or the longest interval of the schedule, and two hours for the backup itself.
std::chrono::seconds ProtectionRules::max_age() const {
    std::chrono::microseconds interval = std::chrono::hours(24);
    const auto& runs = settings_.next_backups;
    for (std::size_t run = 1; run < runs.size(); ++run) {
        interval = std::max(interval, runs[run] - runs[run - 1]);
    }
    return demanded_age.value_or(
        std::chrono::ceil<std::chrono::seconds>(interval + std::chrono::hours(2)));
}

}  // namespace hot_backup
