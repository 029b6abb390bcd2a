// What becomes of queues of a backup in a broker of a later RabbitMQ that has not got all that they
// had: to be said before it happens.
#pragma once

#include "sidecar/definitions/policy_matching.hpp"
#include "sidecar/transfer/definitions/queue_notice.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// `queues`: those of the backup that are to be declared.
std::vector<QueueNotice> find_version_changes(const QueueDefinitions& queues,
                                              const std::string& backup_version,
                                              const std::string& target_version);

}  // namespace hot_backup
