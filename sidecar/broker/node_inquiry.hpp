// Node inquiry: the typed client for read-only questions to a running node and its plugin. Jobs use
// a session instead: broker.hpp.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/broker/node_status.hpp"
#include "sidecar/broker/plugin_call.hpp"
#include "sidecar/broker/store_environment.hpp"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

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

// Each is empty if it is not set.
struct NodeLocations {
    std::string repository;
    std::string copy_to;
    std::string key_file;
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
    NodeLocations locations();
    NodeStatus status();
    // It waits for the controller and for the other members, which may take seconds.
    NodeEvidence evidence();
    // The backup whose node restore the broker has recently finished by itself; empty if none.
    std::string finished_restore();
    // Has the node review its recovery command, and returns the warning, if any.
    std::string review_recovery();
    // The answer to GET /protection.
    Json protection();
    // Has the node run check_as_node(), and returns its report. Nothing if the storage needs the
    // caller's credentials. Error failed: the test timed out, or the program did not run.
    std::optional<std::string> check(std::optional<std::chrono::seconds> max_age);
    // The report of each cluster member about itself, by node.
    Json member_reports();
    std::optional<NodeLimits> limits();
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
    // By default within the timeout of the connection.
    erlang::Term ask_plugin(const char* request, RequestFields fields = {},
                            std::optional<std::chrono::milliseconds> timeout = {});
    std::vector<std::string> member_names();
    // Calls RabbitMQ or OTP.
    erlang::Term ask(const char* module, const char* function,
                     std::vector<erlang::Term> values = {});

private:
    erlang::NodeOptions options_;
    std::unique_ptr<erlang::NodeConnection> connection_;
    std::chrono::steady_clock::time_point used_ = std::chrono::steady_clock::now();
};

}  // namespace hot_backup
