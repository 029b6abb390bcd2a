// Retention rules: the --keep options of `prune`. retention.hpp applies them.
#pragma once

#include <chrono>
#include <string>
#include <vector>

namespace hot_backup {

// How many periods each rule keeps a backup of; 0: there is no such rule.
struct RetentionRules {
    // Every backup whose instant is less than this before now.
    std::chrono::milliseconds within{0};
    unsigned last = 0;  // backups, whenever they were made
    unsigned hourly = 0;
    unsigned daily = 0;
    unsigned weekly = 0;  // weeks of ISO 8601, which begin on Monday
    unsigned monthly = 0;
    unsigned yearly = 0;
    std::vector<std::string> tags = {};  // every backup that has one of them
    bool operator==(const RetentionRules&) const = default;
};

}  // namespace hot_backup
