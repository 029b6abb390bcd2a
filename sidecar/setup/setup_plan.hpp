// Setup plan: the settings that a broker lacks in order to be protected. docs/setup.md.
#pragma once

#include "sidecar/broker/node_control.hpp"
#include "sidecar/setup/setup_storage.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

inline constexpr const char* continuous_schedule = "@every 10s";
inline constexpr std::chrono::seconds continuous_interval{10};

struct SetupWishes {
    std::string copy_to;
    std::string message_log;  // a pattern
    // Without a choice, an existing setting stays, and a new one is `true`.
    std::optional<bool> transient;
    std::optional<bool> continuous;
    bool no_undo_log = false;
    bool replaces = false;
    std::string repository;
    StorageWishes storage;
    std::string key_file;
    std::string key_text;
    bool unencrypted = false;
    std::string notify_url;
    std::vector<std::string> unset;
    std::string recovery_file;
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
    LocalSettings wanted;   // what the options ask each node to store
    SettingValues sources;  // the operator's files from which `wanted.files` come
    LocalPlan local;
    std::set<std::string> abandoned;       // locations that are replaced
    std::vector<RetentionEffect> effects;  // they need consent
    std::string undo_note;
    std::uint64_t undo_spool_bytes = 0;  // its limit; 0: the undo log stays off
    std::uint64_t members = 1;
    bool is_before_3_13 = false;  // any member
    bool is_first_run = false;    // no member has both schedules, of backups and of drills

    // Of `changes` or `kept`. Empty if neither has it.
    std::string value(const std::string& name) const;
    bool is_continuous() const { return value("schedule") == continuous_schedule; }
    // Whether the backups that a recovery uses are: the copies, if there are any.
    bool is_encrypted() const {
        return local.is_encrypted || (local.has_copy_key && !value("copy_to").empty());
    }
    MemberSettings applied_to(MemberSettings member) const;
    // For rabbitmq.conf. Of the stored settings they have only the names, in `required_settings`.
    std::vector<std::string> configuration_lines() const;

    // Drops the rules that need consent. Error usage: an existing rule would delete backups, or
    // the new schedule is continuous.
    void withhold_retention();
};

using SetupWarning = std::function<void(const std::string& text)>;

// Tests the storage from every member, and changes nothing. Error usage: a wish is invalid, or
// contradicts an existing setting, or a configured key is not in effect.
SetupPlan plan_setup(NodeControl& node, const SetupWishes& wishes, const SetupWarning& warn);
// The same for a plan that has its runtime settings already, and perhaps local ones.
SetupPlan complete_plan(NodeControl& node, std::vector<MemberSettings> members, SetupPlan plan,
                        const SetupWishes& wishes, const SetupWarning& warn);
// The members with the plan's runtime settings. The first is the node itself.
std::vector<MemberSettings> members_after(const SetupPlan& plan, NodeControl& node);

}  // namespace hot_backup
