#include "sidecar/diagnostics/backup_description.hpp"

#include <algorithm>

namespace hot_backup {

std::string format_age(std::chrono::seconds age) {
    const auto seconds = std::max<std::int64_t>(age.count(), 0);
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

std::string describe_judged(const JudgedBackup& backup) {
    const auto& [origin, condition] = backup;
    return origin.id + " of " + origin.name + ", " +
           (now() < plausible_from(origin)
                ? "dated in the future, "
                : format_age(std::chrono::floor<std::chrono::seconds>(now() - origin.instant)) +
                      " old, ") +
           (condition.checked ? "verified" : "not verified") +
           (condition.problems.empty() ? "" : ", " + describe_verdict(backup));
}

}  // namespace hot_backup
