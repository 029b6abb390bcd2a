// Link hosts: tells the shovels and upstreams that stay within their broker from those that may
// reach another one.
#pragma once

#include "sidecar/definitions/definition.hpp"

namespace hot_backup {

// Whether the definition is a shovel or a federation upstream with a URI that names a host.
// `amqp://` and `amqp:///vhost` name none, but `amqp://localhost` does. A malformed URI counts.
bool names_host(const DefinitionKey& key, const Json& definition_text);

}  // namespace hot_backup
