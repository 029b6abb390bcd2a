// Link hosts: tells the shovels and upstreams that stay within their broker, or within some of its
// vhosts, from those that may reach further.
#pragma once

#include "sidecar/definitions/definition.hpp"

#include <set>

namespace hot_backup {

// Whether the definition is a shovel or a federation upstream with a URI that names a host.
// `amqp://` and `amqp:///vhost` name none, but `amqp://localhost` does. A malformed URI counts.
bool names_host(const DefinitionKey& key, const Json& definition_text);

// The vhosts of its own broker that such a link reaches. `amqp://` reaches the vhost `/`.
std::set<std::string> local_vhosts_of_link(const DefinitionKey& key, const Json& definition_text);

}  // namespace hot_backup
