// Node inquiry: the read-only questions that `check` and `status` ask a running node.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/base/timestamp.hpp"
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

// What a user may do with a file.
struct FileAccess {
    bool exists = false;
    bool is_regular = false;
    bool readable = false;
    bool writable = false;
    bool executable = false;
};

// Of the user who runs this program.
FileAccess own_access(const Path& path);

// Every function throws Error when the node does not answer.
class NodeInquiry {
public:
    explicit NodeInquiry(const erlang::NodeOptions& options)
        : options_(options), connection_(std::make_unique<erlang::NodeConnection>(options)) {}

    std::string name() const { return connection_->node(); }

    // False while it boots, and after `rabbitmqctl stop_app`.
    bool runs_rabbitmq();
    bool runs_plugin();
    // Of the user that RabbitMQ runs as.
    FileAccess access(const Path& path);
    // A path that RabbitMQ has resolved at boot, such as `main_config_file`; empty if unknown.
    std::string boot_path(const std::string& key);

    // The rest needs the plugin.
    EffectiveSettings settings();
    std::uint64_t min_free_bytes(std::uint64_t total);
    // Why the plugin's background process does not run; nothing if it does.
    std::optional<Error> background_error();
    // Their kinds: "backup", "verify", ...
    std::vector<std::string> running_jobs();

private:
    erlang::Term ask(const char* module, const char* function,
                     std::vector<erlang::Term> values = {});
    erlang::Map ask_map(const char* module, const char* function);

    erlang::NodeOptions options_;
    std::unique_ptr<erlang::NodeConnection> connection_;
    std::chrono::steady_clock::time_point used_ = std::chrono::steady_clock::now();
};

// Nothing if the node has no plugin.
std::optional<NodeLimits> ask_for_node_limits(const erlang::NodeOptions& node);

}  // namespace hot_backup
