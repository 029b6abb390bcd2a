// Definition comparison: decides whether and how two definitions with the same key differ.
#pragma once

#include "sidecar/definitions/definition.hpp"

#include <string>
#include <utility>

namespace hot_backup {

// Exact comparison: returns both objects without the fields that they have in common.
std::pair<Json, Json> changed_fields(Json expected, Json found);

// Ignores differences in how RabbitMQ releases represent the same definition. Also ignores a
// vhost's limits, which are a parameter, and its default queue type, which may be the node's.
bool are_equivalent(Category category, const Definition& backup, const Definition& target);

// A vhost's default queue type, or "classic" if it has none.
std::string assumed_queue_type(const Definition& vhost);
// Like are_equivalent(), for two states of one broker: a vhost's default queue type matters.
bool is_unchanged(const DefinitionKey& key, const Definition& before, const Definition& after);

// Describes why two queues or two exchanges are not equivalent; empty if they are. Ignores names.
std::string resource_difference(const Json& backup, const Json& target);

}  // namespace hot_backup
