// Configured repository: finds the repository in this machine's RabbitMQ configuration files when
// the node cannot be reached.
//
// It searches where RabbitMQ would: rabbitmq.conf, conf.d and advanced.config, or the files that
// the environment or rabbitmq-env.conf names instead. rabbitmq-env.conf is a script: only its plain
// assignments are parsed, and nothing is executed. What `setup` has stored on the node fills the
// gaps.
#pragma once

#include "sidecar/broker/store_environment.hpp"

#include <filesystem>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct ConfiguredRepository {
    std::string path;            // empty: none is named
    std::filesystem::path file;  // the file that sets `path`
    StoreVariables store;        // the settings for object storage
    std::string key_file;        // the encryption key; empty: none is set
    // Files that may set another repository, but that cannot be read or parsed.
    std::vector<std::filesystem::path> unread;
    // A repository setting that could not be resolved, such as "$(UNSET)/repo in /etc/x.conf".
    std::string unresolved;
    std::string rabbitmq_conf = {};  // the text, with its includes and conf.d
    std::string advanced_config = {};
    std::string copy_key_file = {};  // the key of the copies alone; also in `store`
};

ConfiguredRepository configured_repository();

// The text of rabbitmq-env.conf, or of the file in its place; empty where it cannot be read.
std::string environment_script();

// The repository of the node's last backup, which the plugin records beside the data directory
// (rabbit_hot_backup_repositories). Empty if it is unknown.
std::string last_repository(std::filesystem::path data_directory);

// ---- Of one file --------------------------------------------------------------------------------

// The last value of a setting such as `hot_backup.repository`; empty if it is not set.
std::string value_in_settings(const std::string& rabbitmq_conf, const std::string& name);
// The same for Erlang terms: {rabbitmq_hot_backup, [{repository, "..."}]}.
std::string value_in_terms(const std::string& advanced_config, const std::string& name);
// All of the plugin's settings in them. A value is empty unless it is a string or a boolean.
std::map<std::string, std::string> settings_in_terms(const std::string& advanced_config);

}  // namespace hot_backup
