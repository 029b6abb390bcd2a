// Stored settings: the plugin's settings and RabbitMQ's configuration, as a backup has them.
#pragma once

#include "sidecar/broker/local_settings.hpp"
#include "sidecar/repository/repository.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// Both take the ID of a node's backup or of a part, and throw like read_small_file().
SettingValues read_runtime_settings(const Repository& repository, const std::string& manifest_id);

struct StoredSettings {
    SettingValues runtime = {};
    SettingValues configured = {};           // in `rabbitmq_conf`
    std::string rabbitmq_conf = {};          // with conf.d
    std::vector<std::string> advanced = {};  // the names of those in advanced.config

    // Runtime settings override the configuration.
    SettingValues effective() const;
};

StoredSettings read_stored_settings(const Repository& repository, const std::string& manifest_id);

}  // namespace hot_backup
