// AMQP declarations: sends a declaration (declaration.hpp) as the method of AMQP 0-9-1 for it.
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/transfer/amqp/amqp_connection.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// Of a queue, an exchange or a binding.
std::string vhost_of_declaration(const erlang::Term& declaration);

// On the open channel. What exists is not changed: the broker refuses if it differs. A queue always
// names its type, because the default of its vhost may be another one.
std::optional<AmqpRefusal> send_declaration(AmqpConnection& connection,
                                            const erlang::Term& declaration);

}  // namespace hot_backup
