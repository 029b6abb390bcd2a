// The `config` file of a Ra server. It has no checksum, so damage shows only in its syntax, and in
// the values that it has more than once.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::string_view khepri_server = "rabbitmq_metadata";

struct RaServerConfig {
    std::string term = {};  // in the external format
    std::string server = {};
    std::vector<std::string> members = {};  // their nodes
    std::optional<QueueName> queue = {};
    bool is_intact = false;  // false: the fields above hold only the readable parts
};

RaServerConfig check_ra_server_config(std::string_view text, const std::string& uid,
                                      const std::string& node);

// Both generate the config of a single-member cluster's server. The queue has no limits.
std::string quorum_queue_config(const std::string& uid, const std::string& server,
                                const std::string& node, const QueueName& queue,
                                std::int64_t machine_version);
std::string khepri_config(const std::string& uid, const std::string& node);

}  // namespace hot_backup
