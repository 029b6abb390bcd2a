// Option groups that several commands share. Each command's own struct is composed of these.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/transfer/amqp/amqp_endpoint.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// $RABBITMQ_NODENAME, or rabbit@ and the short host name, which is RabbitMQ's own default.
std::string default_node();
// $RABBITMQ_HOT_BACKUP_REPOSITORY; empty if it is not set.
std::string repository_from_environment();

// From options or the environment. If all are empty, the node's key is used, or the user is
// prompted for a password.
struct GivenKeys {
    std::string key_file;
    std::string password_file;
    std::string password_command;
    std::string password;  // only from the environment: other users can read a command line
    bool allow_unencrypted = false;
};

struct RepositoryArguments {
    std::string path = repository_from_environment();  // see RepositorySetup::locate
    bool given = !path.empty();                        // by an option or the environment
    std::vector<std::string> with;  // repositories with other parts of cluster backups
    GivenKeys keys;
    // If a recovery file has named the repository: its path, and the identity in it.
    std::string recovery_file = {};
    std::string broker = {};
};

struct BackupArguments {
    std::vector<std::string> ids = {"latest"};  // or unique prefixes
    std::optional<Timestamp> moment = {};       // --at
    std::string source = {};                    // a node, cluster, identity or timeline
    std::vector<std::string> tags = {};         // it must have all of them

    // For commands that accept a single backup.
    const std::string& id() const { return ids.front(); }
    bool is_latest() const { return ids.size() == 1 && id() == "latest"; }
    bool has_criteria() const { return moment || !tags.empty(); }
};

// Backups to delete or annotate. The source defaults to acting_node().
struct BackupsToChange : BackupArguments {
    std::optional<NodeState> node_state;  // from the plugin
};

struct PeriodArguments {
    std::optional<Timestamp> since;
    std::optional<Timestamp> until;
    std::string typed;  // both as typed, because "2 hours ago" is a different time in each run
    bool consumed = false;
    bool as_of = false;  // the contents at one instant, which is both `since` and `until`
    bool is_whole_history = false;  // all backups that exist, so the period has no open end
    bool entered_only = false;
    bool skips_retries = false;
    // The pattern of the node's running message log, which no backup may have recorded yet.
    std::optional<std::string> live_pattern = {};
};

struct NodeArguments {
    std::string name = default_node();
    NodeCredentials credentials;
};

// The running broker that receives messages.
struct TargetArguments {
    std::string into;                  // a node, or the name of `amqp` without credentials
    std::optional<AmqpEndpoint> amqp;  // if --into is a URL
    bool password_in_url = false;
    NodeCredentials credentials;

    // The local node, unless --into names a node.
    NodeArguments node() const {
        return {into.empty() || amqp ? default_node() : into, credentials};
    }
};

struct SandboxArguments {
    std::optional<std::string> rabbitmq_home;  // none: the one on this machine
    std::optional<std::string> scratch;        // none: default_scratch_parent()
    bool any_version = false;
    std::chrono::seconds boot_timeout{600};
};

// The data directory of a stopped node.
struct DirectoryArguments {
    std::string path;                      // empty without --from-directory
    std::optional<std::string> node_name;  // none: read from the directory
};

// How a command applies to the other repositories of a cluster backup.
struct PeerArguments {
    NodeArguments node;  // through which they are reached
    bool node_given = false;
    bool all_nodes = false;  // verify, delete
    bool this_node = false;  // annotations
    std::vector<std::string> allow_missing;
    bool is_node_repository = false;  // the node chose the repository, so it is not a copy
    std::string expected_repository;  // a UUID, if the command runs on behalf of another node
};

// The node whose message log a reader brings up to date.
struct LogNodeArguments : NodeArguments {
    bool given = false;  // by --node
};

}  // namespace hot_backup
