// Finds the name of a quorum queue whose `config` is lost.
#pragma once

#include "sidecar/rabbitmq/salvage/ra_remains.hpp"

namespace hot_backup {

// "VHOST_NAME", as RabbitMQ names a queue's Ra server.
std::string ra_server_name_of(const QueueName& queue);

// Sets the name, and whether it is derived. `candidates` are names that no other server has.
void find_quorum_queue_name(const RaRemains& remains, const RaServerRemains& server,
                            const std::set<QueueName>& candidates, FoundQueue& queue);

}  // namespace hot_backup
