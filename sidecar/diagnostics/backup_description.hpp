// Backup description: a backup's age, verdict and message log as text.
#pragma once

#include "sidecar/repository/maintenance/assessment.hpp"

#include <chrono>
#include <string>

namespace hot_backup {

struct BackupSketch {
    std::string id;  // empty: there is no such backup
    Timestamp instant;
    std::string name = {};  // of its node or cluster; empty: the rest is unknown
    Timestamp plausible_from = {};
    bool checked = false;
    std::string flaws = {};  // describe_verdict(), unless it is good

    explicit operator bool() const noexcept { return !id.empty(); }
};

BackupSketch sketch_of(const JudgedBackup& backup);

// "45 s", "12 min", "3 h", "4 d": one unit. A time in the future has a negative age.
std::string format_age(std::chrono::seconds age);

// "good", or "degraded: it lacks rabbit@c".
std::string describe_verdict(const JudgedBackup& backup);
// "20261122T073241.512Z of rabbit@a, 3 h old, verified", and the verdict unless it is good.
std::string describe_sketch(const BackupSketch& backup);

// "TIME to TIME with 2 gaps".
std::string describe_logged_period(const LoggedPeriod& period, std::string (*time_text)(Timestamp));
// "from TIME to TIME in queue orders in vhost /: CAUSE".
std::string describe_log_gap(const LogGap& gap, std::string (*time_text)(Timestamp));

}  // namespace hot_backup
