// Settings check: tests whether RabbitMQ would accept its configuration files at the next boot.
//
// RabbitMQ's own parser does that, with the schemas of all installed plugins, in a separate Erlang
// VM that opens no port. A running node only tells where its files are.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/diagnostics/check_result.hpp"

namespace hot_backup {

struct SettingsFiles {
    std::vector<Path> conf;    // rabbitmq.conf, then conf.d
    std::vector<Path> terms;   // advanced.config, or the older rabbitmq.config
    std::string plugins_path;  // directories, separated by colons; empty: the default
};

// The existing configuration files. If `node` is null, the environment names them.
SettingsFiles find_settings_files(NodeInquiry* node);

// The value of a setting, by its names in the two formats. Empty if no file has it.
std::string value_in_files(const SettingsFiles& files, const std::string& in_settings,
                           const std::string& in_terms);

// The settings that `check` needs, for a node that cannot be asked.
EffectiveSettings read_settings(const SettingsFiles& files);

CheckResult check_settings_files(const SettingsFiles& files,
                                 const std::optional<std::string>& rabbitmq_home);

}  // namespace hot_backup
