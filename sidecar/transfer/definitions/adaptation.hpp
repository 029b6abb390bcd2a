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

// Converts a classic queue. Returns the settings that it loses, separated by commas.
std::string convert_to_quorum(Definition& queue, const DefinitionRules& rules);

}  // namespace hot_backup
