// Definition lookup: finds a definition in another state of the same broker, and what it needs.
//
// A user's limits count as a definition of their own here, so that they can be restored without
// the user's password and tags.
#pragma once

#include "sidecar/definitions/definition_set.hpp"

#include <optional>
#include <vector>

namespace hot_backup {

DefinitionKey user_limits_key(const std::string& user);

// `set` is from read_definitions(). A user comes without its limits. A binding must match the text
// of `example`, which ignores the order and AMQP types of its arguments.
std::optional<Definition> look_up_definition(const DefinitionSet& set, const DefinitionKey& key,
                                             const Definition& example);

// The definitions whose deletion also removes this one: its vhost, its user, or a binding's ends.
// Omits the exchanges that RabbitMQ declares itself.
std::vector<DefinitionKey> owners_of(const DefinitionKey& key, const Definition& definition);

// Whether it is a vhost, a queue or an exchange. Its deletion is a RemovalEvent.
bool is_container(const DefinitionKey& key);

}  // namespace hot_backup
