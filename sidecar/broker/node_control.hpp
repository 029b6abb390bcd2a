// Node control: changes the settings of a running cluster, and runs its scheduled work on request.
#pragma once

#include "sidecar/broker/local_settings.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/format/data_identity.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct MemberSettings {
    std::string node;
    std::string repository;
    SettingValues chosen;                 // without defaults, and without `none` and 0
    std::set<std::string> settable = {};  // the names of all runtime settings
    bool has_runtime_repository = false;
    bool is_before_3_13 = false;
    bool can_capture = true;             // the messages that enter its queues
    std::uint64_t undo_spool_limit = 0;  // in bytes, also while the undo log is off
};

struct CompletedRound {
    std::string id;
    std::string backup;
};

// Every function throws the plugin's errors.
class NodeControl : public NodeInquiry {
public:
    // Error failed: the node is a standby.
    explicit NodeControl(const erlang::NodeOptions& options);

    // Fails if a member is down or has invalid settings.
    std::vector<MemberSettings> members();
    MemberSettings member(const std::string& node);
    // Of the node's data. Its ID is empty if it is not known yet.
    DataIdentity identity();
    // The value of a local setting, or the content of the file that it names.
    std::string local_content(const std::string& member, const std::string& setting);
    // Nothing if RabbitMQ's user cannot read it on this node.
    std::optional<std::string> read_file(const std::string& path);
    // Plans changes to the local settings, which test_settings() and preview_retention() then use.
    LocalPlan propose_local(const LocalSettings& wanted);
    // Stores them on all members. Call it before change_settings(), so that no node learns of a
    // destination before it has the key. `copy_to`: the destination that will apply, if any.
    void store_local(const std::string& copy_to);
    // Validates the values on that member, and writes to the locations among them.
    void test_settings(const std::string& member, const SettingValues& values);
    void change_settings(const SettingValues& values, const std::string& user);
    // The summary of `prune --dry-run` for that member's backups, as if these settings were
    // changed.
    Json preview_retention(const std::string& member, const std::string& location, bool is_copy,
                           const SettingValues& changes);

    // setup/recovery_review.hpp explains these two.
    void leave_move_note(const std::string& member, const std::string& location,
                         const std::string& destination);
    // Records it in that location of the member, if that has backups of the predecessor.
    void leave_succession(const std::string& member, const std::string& location,
                          const std::string& succession);
    // Ends the warning about an outdated recovery command on all members.
    void renew_recovery();

    // Has the member run survey_machine(): setup/setup_survey.hpp.
    Json survey(const std::string& member, const std::vector<std::string>& locations);
    std::vector<QueueName> queue_names();

    // Both wait for the end, and call `waiting` at least once a second. An interruption does not
    // stop the node's work. A round ends when all members have made their copies.
    using Waiting = std::function<void()>;
    CompletedRound run_round(const Waiting& waiting);
    void run_drill(const std::string& backup, const std::string& user, const Waiting& waiting);

private:
    MemberLocalSettings local_settings_of(const std::string& member);
    void read_capabilities(MemberSettings& member);
    RequestFields with_proposal(const std::string& member, RequestFields fields) const;
    erlang::Term call_on(const std::string& member, const char* request, RequestFields fields = {});
    erlang::Term ask_running(const char* request, RequestFields fields);
    erlang::Term start_when_idle(const char* request, const RequestFields& fields,
                                 const Waiting& waiting);

    std::map<std::string, LocalChanges>
        proposed_;  // for each member that has or gets local settings
};

}  // namespace hot_backup
