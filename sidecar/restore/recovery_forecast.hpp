// Recovery forecast: estimates how long RabbitMQ needs to start from a backup.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <optional>
#include <string>

namespace hot_backup {

struct RecoveryForecast {
    double seconds = 0;
    bool measured = false;  // by the last restore drill; else by numbers of queues and messages
};

// The forecast for a node's backup, or for a part of the cluster backup `cluster`. Nothing if there
// is neither a measurement nor a message count. `recovered_messages` need no crash recovery.
// `like_drill`: the node was restored as a drill restores it.
std::optional<RecoveryForecast> forecast_recovery(const Repository& repository,
                                                  const std::string& backup_id,
                                                  const std::string& cluster,
                                                  std::uint64_t recovered_messages,
                                                  bool like_drill);

}  // namespace hot_backup
