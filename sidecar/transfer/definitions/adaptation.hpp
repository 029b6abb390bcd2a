// Adaptation: changes a definition of a backup so that a later RabbitMQ accepts it, or so that a
// classic queue becomes a quorum queue. Its text and its declaration change together.
#pragma once

#include "sidecar/transfer/definitions/missing_definitions.hpp"

#include <functional>
#include <string>

namespace hot_backup {

// Drops arguments of a queue, or keys of a policy or an operator policy. Returns their names,
// separated by commas.
std::string drop_settings(Definition& definition,
                          const std::function<bool(const std::string& key)>& condition);

// Policy keys of features that RabbitMQ has removed. Any other unknown key is a plugin's.
bool is_obsolete_key(const std::string& key);

// `converts`: classic queues become quorum queues.
bool will_be_quorum(const Definition& queue, bool converts);

// Adapts a classic queue, a policy or a vhost for --queue-type quorum. Returns what the operator
// should know of the change; empty if there is nothing.
std::string convert_to_quorum(const DefinitionKey& key, Definition& definition,
                              const DefinitionRules& rules);

inline constexpr const char* quorum_client_caveats =
    "clients of a converted queue must declare it with x-queue-type quorum, or without a type if "
    "that is the vhost's default (rabbitmqctl update_vhost_metadata VHOST --default-queue-type "
    "quorum). They must omit the arguments that it has lost, and must not use global QoS, which "
    "Celery does unless its queues are configured as quorum queues";

}  // namespace hot_backup
