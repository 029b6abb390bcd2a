// Configured node: the node that rabbitmqctl addresses without options, according to the
// environment and rabbitmq-env.conf. The environment has precedence.
#pragma once

#include <string>

namespace hot_backup {

// From NODENAME and USE_LONGNAME. `script` is the text of rabbitmq-env.conf. Of its commands, only
// `hostname` is understood; a part of the name that depends on another one gets its default.
std::string configured_node(const std::string& script);

// Adds this machine's short host name to a node name that has none.
std::string with_default_host(const std::string& node);

// Whether `host` is localhost or this machine's host name, in any domain. Asks no name server.
bool is_this_host(const std::string& host);

// Exports the ERL_EPMD_PORT of rabbitmq-env.conf. Call it before any thread starts.
void adopt_epmd_port();

}  // namespace hot_backup
