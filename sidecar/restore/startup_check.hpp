// Startup check: finds settings and plugins with which a restored node would not start, or would
// start on other files than the restored ones.
#pragma once

#include "sidecar/restore/restore.hpp"
#include "sidecar/restore/startup_paths.hpp"

namespace hot_backup {

// The storage paths of the node's own configuration. Its files must be published.
StoragePaths backed_up_storage(const RestoredNode& node);

// Whether the node has a separate write-ahead log that `machine` does not lead to. The other
// directories are found without a setting.
bool lacks_wal_setting(const RestoredNode& node, const StoragePaths& machine);

std::vector<std::string> storage_warnings(const RestoredNode& node, const StoragePaths& machine);

// Names the plugins that are not part of RabbitMQ.
std::optional<std::string> plugins_warning(const std::vector<PluginVersion>& plugins);

}  // namespace hot_backup
