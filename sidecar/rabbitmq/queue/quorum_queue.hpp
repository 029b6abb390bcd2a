// Quorum queue reader: replays a member's log from its newest snapshot.
//
// The order is: messages that consumers held, oldest first; ready ones; delayed retries; dead
// letters that their target had not confirmed.
#pragma once

#include "sidecar/rabbitmq/queue/ra_log.hpp"

#include <memory>
#include <span>

namespace hot_backup {

// Reads the member that could win an election, which has all that was confirmed if `nodes` have a
// majority of the members. Throws UnsupportedQueue, and Error damaged.
std::unique_ptr<QueueContents> open_quorum_queue(std::span<RaSystem* const> nodes,
                                                 const std::string& vhost, const std::string& name);

}  // namespace hot_backup
