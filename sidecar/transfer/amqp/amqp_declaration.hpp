// AMQP declarations: sends a declaration (declaration.hpp) as the matching AMQP 0-9-1 method.
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/transfer/amqp/amqp_connection.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// Accepts the declaration of a queue, an exchange or a binding.
std::string vhost_of_declaration(const erlang::Term& declaration);

// Declares on the open channel. An existing object is never changed: the broker rejects a mismatch.
// A queue's type is always explicit, because the vhost's default may differ.
std::optional<AmqpRefusal> send_declaration(AmqpConnection& connection,
                                            const erlang::Term& declaration);

}  // namespace hot_backup
