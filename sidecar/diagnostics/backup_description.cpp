#include "sidecar/diagnostics/backup_description.hpp"

#include "sidecar/base/plural.hpp"

#include <algorithm>

namespace hot_backup {

std::string format_age(std::chrono::seconds age) {
    const auto seconds = age.count();
    if (seconds < 0) {
        return '-' + format_age(-age);
    }
    if (seconds < 60) {
        return std::to_string(seconds) + " s";
    }
    if (seconds < 3600) {
        return std::to_string(seconds / 60) + " min";
    }
    constexpr std::int64_t hour = 3600;
    return seconds < 48 * hour ? std::to_string(seconds / hour) + " h"
                               : std::to_string(seconds / (24 * hour)) + " d";
}

std::string describe_verdict(const JudgedBackup& backup) {
    const auto& [origin, condition] = backup;
    return std::string(condition.verdict()) +
           (condition.problems.empty() ? "" : ": it " + describe_problems(origin, condition));
}

BackupSketch sketch_of(const JudgedBackup& backup) {
    const auto& [origin, condition] = backup;
    return {origin.id,         origin.instant,
            origin.name,       plausible_from(origin),
            condition.checked, condition.problems.empty() ? "" : describe_verdict(backup)};
}

std::string describe_sketch(const BackupSketch& backup) {
    const auto age =
        now() < backup.instant
            ? "dated in the future"
            : format_age(std::chrono::floor<std::chrono::seconds>(now() - backup.instant)) + " old";
    if (backup.name.empty()) {
        return backup.id + ", " + age;
    }
    return backup.id + " of " + backup.name + ", " + age +
           (backup.checked ? ", verified" : ", not verified") +
           (backup.flaws.empty() ? "" : ", " + backup.flaws);
}

std::string describe_logged_period(const LoggedPeriod& period,
                                   std::string (*time_text)(Timestamp)) {
    return time_text(period.from) + " to " + time_text(period.to) +
           (period.gap_count() == 0 ? " without gaps"
                                    : " with " + plural(period.gap_count(), "gap", "gaps"));
}

std::string describe_log_gap(const LogGap& gap, std::string (*time_text)(Timestamp)) {
    std::string text = "from " + time_text(gap.from) + " to " + time_text(gap.to);
    if (!gap.queue.empty()) {
        text += " in " + describe(QueueName{gap.vhost, gap.queue});
    } else if (!gap.node.empty()) {
        text += " in the classic queues of " + gap.node;
    }
    return text + ": " + gap.cause;
}

}  // namespace hot_backup
