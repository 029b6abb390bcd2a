// Setup plan: the settings that a broker lacks in order to be protected. docs/setup.md.
#pragma once

#include "sidecar/broker/node_control.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct SetupWishes {
    std::string copy_to;
    std::string message_log;  // a pattern
    bool transient = false;
    bool no_undo_log = false;
};

// Existing backups that come under a retention rule.
struct RetentionEffect {
    std::string node;
    std::string location;
    std::string prefix;  // of the new settings; empty: the rule exists, and only begins to apply
    std::vector<std::string> removed;
    std::uint64_t kept = 0;
};

struct SetupPlan {
    SettingValues changes;
    SettingValues kept;
    std::vector<RetentionEffect> effects;  // they need consent
    std::string undo_note;
    std::uint64_t undo_spool_bytes = 0;  // its limit; 0: the undo log stays off
    std::uint64_t members = 1;
    bool is_before_3_13 = false;  // any member

    // Drops the rules that need consent. Error usage: an existing rule would delete backups.
    void withhold_retention();
};

// Tests the storage from every member, and changes nothing. Error usage: a wish is invalid, or
// contradicts an existing setting.
SetupPlan plan_setup(NodeControl& node, const SetupWishes& wishes);

}  // namespace hot_backup
