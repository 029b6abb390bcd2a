// Node inquiry: the typed client for read-only questions to a running node and its plugin. Jobs use
// a session instead: broker.hpp.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/broker/plugin_call.hpp"
#include "sidecar/broker/store_environment.hpp"
#include "sidecar/storage/node_limits.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// The plugin's settings that are in effect.
struct EffectiveSettings {
    std::map<std::string, std::string> values;  // by name without `hot_backup.`; only text values
    std::vector<std::string> problems;          // values that the plugin ignores, and why
    std::vector<Timestamp> next_backups;

    // Empty if it is not set, or `none`.
    std::string value(const std::string& name) const;
};

struct MemberSetup {
    std::string node;
    bool has_classic_queues = false;
    bool has_backups_elsewhere = false;  // a remote or shared repository, or copies
    bool schedule_needs_all_nodes = false;
};

struct SpoolStatus {
    std::string pattern;  // of the logged queues; for the undo log, of the excluded ones
    std::uint64_t bytes = 0;
    std::uint64_t max_bytes = 0;
    bool dropping = false;
    std::string problem = {};  // why nothing is captured
    // Whether it has lost messages that no backup has covered yet, and how many it has counted.
    bool has_gap = false;
    std::uint64_t dropped = 0;
};

struct DrillFact {
    std::string backup;  // empty: there was none
    Timestamp time;
    bool passed = false;
};

struct JobFailure {
    Timestamp time;
    std::string message;
    std::string hint;
    bool has_started = true;  // only drills report this
};

struct PluginFacts {
    std::optional<SpoolStatus> spool;
    std::optional<SpoolStatus> undo_spool;
    std::optional<NodeLimits> limits;
    std::vector<std::string> features_off;          // each with its reason
    std::map<std::string, std::int64_t> retention;  // by rule; keep_within in milliseconds
    std::string recovery_warning;                   // setup/recovery_review.hpp
    bool verifies = true;
    bool includes_transient = false;
    // By kind of job, or "notify". No success has followed them.
    std::map<std::string, JobFailure> failures;
    DrillFact drill;  // since the plugin started; retention may have deleted its backup
};

struct SettingDifference {
    std::string name;
    std::string kind;  // "invalid" and "needs_restart" have no values
    std::string written = {};
    std::string running = {};
    bool is_loaded = false;  // "overridden": the node read `written` at boot
};

struct NodeRetention {
    std::vector<std::string> options;  // of `prune`
    std::optional<std::string> tz;     // the node's TZ
};

// What a user may do with a file.
struct FileAccess {
    bool exists = false;
    bool is_regular = false;
    bool readable = false;
    bool writable = false;
    bool executable = false;
};

// The permissions of the user who runs this program.
FileAccess own_access(const Path& path);

// Every function throws Error when the node does not answer.
class NodeInquiry {
public:
    explicit NodeInquiry(const erlang::NodeOptions& options)
        : options_(options), connection_(std::make_unique<erlang::NodeConnection>(options)) {}

    std::string name() const { return connection_->node(); }

    // False while it boots, and after `rabbitmqctl stop_app`.
    bool runs_rabbitmq();
    // Throws PluginAbsent unless the plugin of this release is running.
    void require_plugin();
    // The permissions of the user that RabbitMQ runs as.
    FileAccess access(const Path& path);
    // A path that RabbitMQ has resolved at boot, such as `main_config_file`; empty if unknown.
    std::string boot_path(const std::string& key);

    // These need the plugin, and throw the errors of call_plugin().
    EffectiveSettings settings();
    std::uint64_t min_free_bytes(std::uint64_t total);
    // Why the plugin's background process does not run; nothing if it does.
    std::optional<Error> background_error();
    // Their kinds: "backup", "verify", ...
    std::vector<std::string> running_jobs();
    PluginFacts plugin_facts();
    // Has the node review its recovery command, and returns the warning, if any.
    std::string review_recovery();
    // The answer to GET /protection.
    Json protection();
    // Has the node run check_as_node(), and returns its report. Nothing if the storage needs the
    // caller's credentials. Error failed: the test timed out, or the program did not run.
    std::optional<std::string> check(std::optional<std::chrono::seconds> max_age);
    // The report of each cluster member about itself, by node.
    Json member_reports();
    // What the other members have cached of their repositories: diagnostics/backup_facts.hpp.
    std::vector<std::string> facts_of_peers();
    // All fields but `has_backups_elsewhere`.
    MemberSetup member_setup();
    // Nothing if the message log is off.
    std::optional<SpoolStatus> spool();
    std::optional<NodeLimits> limits();
    // A function of rabbit_hot_backup_settings that returns text, such as "repository".
    std::string text_setting(const char* name);
    StoreVariables store_variables();
    // The first time after `time` at which the schedule has a backup.
    std::optional<Timestamp> due_after(Timestamp time);
    // Compares the running settings with the names and values in rabbitmq.conf, and with files of
    // Erlang terms.
    std::vector<SettingDifference> compare_settings(const std::vector<std::string>& names,
                                                    const std::vector<std::string>& values,
                                                    const std::vector<std::string>& term_files);
    // Error failed: the node applies no retention now.
    NodeRetention retention();

protected:
    erlang::NodeConnection& connection();
    Json as_json(const erlang::Term& term);
    // Calls rabbit_hot_backup_MODULE, by default within the timeout of the connection.
    erlang::Term ask_plugin(const std::string& module, const char* function,
                            std::vector<erlang::Term> values = {},
                            std::optional<std::chrono::milliseconds> timeout = {});
    // Calls RabbitMQ or OTP.
    erlang::Term ask(const char* module, const char* function,
                     std::vector<erlang::Term> values = {});

private:
    erlang::Map plugin_status();

    erlang::NodeOptions options_;
    std::unique_ptr<erlang::NodeConnection> connection_;
    std::chrono::steady_clock::time_point used_ = std::chrono::steady_clock::now();
};

}  // namespace hot_backup
