// Configured repository: finds the repository in this machine's RabbitMQ configuration files when
// the node cannot be reached.
//
// It searches where RabbitMQ would: rabbitmq.conf, conf.d and advanced.config, or the files that
// the environment or rabbitmq-env.conf names instead. rabbitmq-env.conf is a script: only its plain
// assignments are parsed, and nothing is executed.
#pragma once

#include "sidecar/broker/store_environment.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace hot_backup {

struct ConfiguredRepository {
    std::string path;            // empty: none is named
    std::filesystem::path file;  // that names it
    StoreVariables store;        // what `hot_backup.s3.*` says, for a repository in a store
    std::string key_file;        // that it is encrypted with; empty: none is named
    // Of what might name another one: what this user may not read, or this program not understand.
    std::vector<std::filesystem::path> unread;
    // A repository setting that could not be resolved, such as "$(UNSET)/repo in /etc/x.conf".
    std::string unresolved;
    std::string rabbitmq_conf = {};  // the text, with its includes and conf.d
    std::string advanced_config = {};
};

ConfiguredRepository configured_repository();

// The text of rabbitmq-env.conf, or of the file in its place; empty where it cannot be read.
std::string environment_script();

// Where the node with this data directory has made its last backup, as its plugin remembers it
// beside the directory (rabbit_hot_backup_repositories). Empty: nobody knows.
std::string last_repository(std::filesystem::path data_directory);

// ---- Of one file --------------------------------------------------------------------------------

// The value that counts of a setting such as `hot_backup.repository`, the last one; empty when
// there is none.
std::string value_in_settings(const std::string& rabbitmq_conf, const std::string& name);
// The same of {rabbitmq_hot_backup, [{repository, "..."}]}.
std::string value_in_terms(const std::string& advanced_config, const std::string& name);

}  // namespace hot_backup
