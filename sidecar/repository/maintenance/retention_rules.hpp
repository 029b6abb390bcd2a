// Retention rules: the --keep options of `prune`. retention.hpp applies them.
#pragma once

#include <chrono>
#include <string>
#include <vector>

namespace hot_backup {

// The number of periods for which each rule keeps a backup; 0 disables the rule.
struct RetentionRules {
    // Keeps every backup that is newer than this duration.
    std::chrono::milliseconds within{0};
    unsigned last = 0;  // a number of backups, regardless of age
    unsigned minutely = 0;
    unsigned hourly = 0;
    unsigned daily = 0;
    unsigned weekly = 0;  // weeks of ISO 8601, which begin on Monday
    unsigned monthly = 0;
    unsigned yearly = 0;
    std::vector<std::string> tags = {};  // keeps every backup with any of these tags
    // Keeps recent manual backups (manual_backup.hpp). Only the node's own retention does.
    bool manual = false;
    bool operator==(const RetentionRules&) const = default;
};

}  // namespace hot_backup
