// Exclusion: the queues and vhosts that `--exclude-queue` and `--exclude-vhost` leave out.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// All entries are names or shell patterns. Their meaning does not depend on which queues exist,
// because a standby applies them to every backup.
struct Exclusion {
    std::vector<std::string> queues = {};  // VHOST/NAME, or NAME in any vhost
    std::vector<std::string> vhosts = {};
    std::vector<std::string> only_vhosts = {};  // all others are excluded; empty: none is
    std::set<QueueName> probes = {};  // of monitoring probes on a standby; no option sets them

    bool empty() const { return queues.empty() && vhosts.empty() && only_vhosts.empty(); }
    bool covers_vhost(const std::string& vhost) const;
    bool covers(const QueueName& queue) const;
    // Formats the exclusion as shell command options.
    std::string options() const;

    bool operator==(const Exclusion&) const = default;
};

}  // namespace hot_backup
