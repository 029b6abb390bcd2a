// Node control: changes the settings of a running cluster, and runs its scheduled work on request.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

using SettingValues = std::map<std::string, std::string>;  // by name without `hot_backup.`

struct MemberSettings {
    std::string node;
    std::string repository;
    SettingValues chosen;  // without defaults, and without `none` and 0
    bool is_before_3_13 = false;
    bool can_capture = true;     // the messages that enter its queues
    bool knows_undo_log = true;  // false for plugin 1.2.0
    std::uint64_t undo_spool_bytes = 0;
    std::optional<std::uint64_t> disk_headroom;  // free bytes above disk_free_limit, if measured
};

// Both are empty with plugin 1.2.0.
struct CompletedRound {
    std::string id;
    std::string backup;
};

// Every function throws the plugin's errors.
class NodeControl : public NodeInquiry {
public:
    // Error failed: the node is a standby, or its plugin is older than 1.2.0.
    explicit NodeControl(const erlang::NodeOptions& options);

    // Fails if a member is down or has invalid settings.
    std::vector<MemberSettings> members();
    // Validates the values on that member, and writes to the locations among them.
    void test_settings(const std::string& member, const SettingValues& values);
    void change_settings(const SettingValues& values, const std::string& user);
    // The summary of `prune --dry-run` for that member's backups, as if these settings were
    // changed.
    Json preview_retention(const std::string& member, const std::string& location, bool is_copy,
                           const SettingValues& changes);

    // The answer to GET /protection. Fails if the plugin has stopped.
    Json verdict();

    // Both wait for the end, and call `waiting` at least once a second. An interruption does not
    // stop the node's work. A round ends when all members have made their copies.
    using Waiting = std::function<void()>;
    CompletedRound run_round(const Waiting& waiting);
    void run_drill(const std::string& backup, const std::string& user, const Waiting& waiting);

private:
    void read_capabilities(MemberSettings& member);
    erlang::Term call_on(const std::string& member, const std::string& module, const char* function,
                         std::vector<erlang::Term> values = {});
    erlang::Term ask_running(const char* module, const char* function,
                             std::vector<erlang::Term> values = {});
    erlang::Term start_when_idle(const char* module, const char* function,
                                 const std::vector<erlang::Term>& values, const Waiting& waiting);
    bool is_any_member_busy();
    void run_round_without_id(const Waiting& waiting);
};

}  // namespace hot_backup
