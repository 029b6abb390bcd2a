// Backup procedure: runs one backup, from taking the lock to publishing the manifest.
//
// After any failure no backup is listed: the writer removes what it wrote, the lock is released and
// the plugin is notified. The plugin releases the checkpoint even if it can no longer be notified.
#pragma once

#include "sidecar/backup/pause_budget.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/format/manifest.hpp"
#include "sidecar/repository/repository.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Of a node that does not run, and whose files another broker was started from to be backed up.
struct OriginalNode {
    std::string data_dir;
    Timestamp instant;  // what the files show
    std::vector<ConfigurationFile> configuration;
    std::vector<std::string> warnings;  // what is to be known of its files
};

struct BackupRequest {
    std::string repository;  // a directory; made where it is missing
    std::optional<std::uint64_t> job =
        {};  // the plugin's number, when the plugin asked for the backup
    // In the place of the node's settings.
    std::optional<std::chrono::milliseconds> max_pause = {};
    std::optional<std::uint64_t> rate_limit = {};  // bytes a second
    std::optional<Compression> compression = {};
    bool secrets = false;  // also those that the configuration names; true: whatever the node says
    // How long another writer of the repository is waited for.
    std::chrono::milliseconds lock_patience{0};
    // Whether it may go into another repository than the one that the node has there.
    bool new_repository = false;
    // Whether everything is read and stored anew, so that it shares no byte with earlier backups.
    bool full = false;
    std::vector<std::string> tags = {};         // of the backup; of a part, of its cluster backup
    std::optional<PartOrder> part = {};         // of a cluster backup; none: a backup of its own
    std::optional<OriginalNode> original = {};  // none: the broker's own node is backed up
    // How long a node is waited for that is too busy for a pause.
    std::chrono::milliseconds busy_patience = std::chrono::minutes(2);
    std::optional<bool> transient = {};   // replaces the node's setting
    PauseBudget* pause_budget = nullptr;  // applies if the job is scheduled
};

// Hears how far a backup is, for every message that was written. `total` is 0 when unknown.
using ProgressListener =
    std::function<void(std::string_view phase, std::uint64_t done, std::uint64_t total)>;

struct BackupResult {
    std::string id;
    Summary summary;
    std::vector<std::string>
        warnings;  // what could not be backed up, such as an unreadable configuration file
};

// Makes a backup of the broker's node, or its part in one of the cluster. Throws Error; then there
// is no backup.
BackupResult back_up(Broker& broker, FileSystem& file_system, const BackupRequest& request,
                     const ProgressListener& listener);

}  // namespace hot_backup
