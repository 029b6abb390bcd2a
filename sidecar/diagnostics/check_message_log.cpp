#include "sidecar/diagnostics/check_message_log.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/backup_description.hpp"

namespace hot_backup {
namespace {

constexpr const char* gap_advice = "The node starts a backup by itself, or you can create one now.";

std::string dropped_so_far(const SpoolStatus& spool) {
    const auto count = plural(spool.dropped, "message", "messages");
    return spool.dropped > 0 ? " (" + count + " so far)" : "";
}

void check_spool(const SpoolStatus& spool, CheckResult& result) {
    if (!spool.problem.empty()) {
        result.add({CheckResult::failed, "the message log is not capturing: " + spool.problem,
                    "Correct that. Or turn the log off with `rabbitmqctl set_hot_backup "
                    "message_log.queues none`, which deletes the spool and the logged messages "
                    "that no backup has stored."});
    }
    if (spool.max_bytes < 1024) {
        result.add({CheckResult::warning,
                    "the spool is limited to " + format_bytes(spool.max_bytes),
                    "Set hot_backup.message_log.max_spool with a unit, such as 2GiB."});
    }
    if (spool.dropping) {
        result.add({CheckResult::failed,
                    "the message log is dropping messages" + dropped_so_far(spool),
                    "Create a backup now. Back up more often, free disk space or memory, or "
                    "raise hot_backup.message_log.max_spool."});
    } else if (spool.has_gap && spool.problem.empty()) {
        result.add({CheckResult::warning,
                    "the message log was interrupted, so a replay may be incomplete", gap_advice});
    }
    result.add({CheckResult::ok,
                "spool " + format_bytes(spool.bytes) + " of " + format_bytes(spool.max_bytes)});
}

void check_newest_slice(const SpoolStatus& spool, const BackupFacts& facts, CheckResult& result) {
    if (facts.log_pattern.empty()) {
        result.add({CheckResult::warning, "the newest backup has no message log",
                    "Run `rabbitmq-hot-backup create`, and read its warnings."});
    } else if (facts.logged_queues == 0 && facts.log_pattern == spool.pattern) {
        result.add({CheckResult::warning,
                    "the pattern " + spool.pattern + " matched no queue in the newest backup",
                    "Set hot_backup.message_log.queues to a regular expression for the names "
                    "of classic or quorum queues."});
    }
}

void check_log_schedule(const MessageLogSetup& setup, CheckResult& result) {
    if (!setup.has_schedule) {
        result.add({CheckResult::warning, "no schedule stores the message log",
                    "Run `rabbitmqctl set_hot_backup schedule '@every 1min'`."});
    } else if (setup.schedule_needs_all_nodes) {
        result.add({CheckResult::warning, "the spool fills while any node is down",
                    "Run `rabbitmqctl set_hot_backup schedule.allow_missing true`."});
    }
}

}  // namespace

CheckResult check_logged_period(const LoggedPeriod& period) {
    const auto time_text = [](Timestamp time) {
        return iso_time(std::chrono::floor<std::chrono::seconds>(time));
    };
    CheckResult finding{CheckResult::ok,
                        "the message log covers " + describe_logged_period(period, time_text)};
    if (period.gap_count() > 0) {
        finding.status = CheckResult::warning;
        finding.fix = "See a queue's gaps with `rabbitmq-hot-backup history --queue NAME`.";
    }
    if (!period.gaps.empty()) {
        finding.message += ", the last " + describe_log_gap(period.gaps.back(), time_text);
    }
    return finding;
}

CheckResult check_message_log(const MessageLogSetup& setup, const BackupFacts& facts) {
    CheckResult result;
    if (setup.spool) {
        check_spool(*setup.spool, result);
        check_log_schedule(setup, result);
        if (facts.last_good) {
            check_newest_slice(*setup.spool, facts, result);
        }
    }
    result.add(facts.logged_period);
    return result;
}

// Backups are complete without the undo log, so its problems are only warnings.
CheckResult check_undo_log(const std::optional<SpoolStatus>& spool) {
    if (!spool) {
        return {CheckResult::skipped,
                "hot_backup.undo_log is off; it makes `undo` exact from RabbitMQ 3.13"};
    }
    CheckResult result;
    if (!spool->problem.empty()) {
        result.add({CheckResult::warning, "the undo log is not capturing: " + spool->problem,
                    "Correct that, or run `rabbitmqctl set_hot_backup undo_log false`."});
    }
    if (spool->dropping) {
        result.add({CheckResult::warning,
                    "the undo log is dropping records" + dropped_so_far(*spool) +
                        ", so an undo may be incomplete",
                    "Create a backup now. Free disk space or memory, raise "
                    "hot_backup.undo_log.max_spool, or set hot_backup.undo_log.exclude.",
                    "undo_log_dropping"});
    } else if (spool->has_gap && spool->problem.empty()) {
        result.add({CheckResult::warning,
                    "the undo log was interrupted, so an undo may be incomplete", gap_advice,
                    "undo_log_dropping"});
    }
    result.add({CheckResult::ok,
                "spool " + format_bytes(spool->bytes) + " of " + format_bytes(spool->max_bytes)});
    if (!spool->pattern.empty()) {
        result.add({CheckResult::ok, "excludes queues matching " + spool->pattern});
    }
    return result;
}

UndoCoverage undo_coverage_of(const std::optional<SpoolStatus>& spool) {
    if (check_undo_log(spool).status != CheckResult::ok) {
        return UndoCoverage::none;
    }
    return spool->pattern.empty() ? UndoCoverage::all : UndoCoverage::unless_excluded;
}

}  // namespace hot_backup
