// Declaration: a definition in the form that is sent to a broker (`Definition` in
// docs/internals/protocol.md). It preserves the content of the backup's record, including the
// argument types, which definitions JSON cannot represent.
#pragma once

#include "sidecar/definitions/records.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace hot_backup {

// `category` is that of the record, and must not be `other`.
erlang::Term declaration_of(Category category, const erlang::Term& record);

// The changes that a declaration may need before it is sent.

// Accepts the declaration of a vhost, or of any object in a vhost.
void move_declaration(erlang::Term& declaration, std::string_view to_vhost);
void rename_queue(erlang::Term& declaration, std::string_view name);
// Removes the queue arguments or policy keys for which `refused` returns true.
void leave_out(erlang::Term& declaration,
               const std::function<bool(const std::string& key)>& refused);
// Both modify the declaration of a policy or an operator policy.
void rename_policy(erlang::Term& declaration, std::string_view name, std::int64_t priority);
void set_policy_key(erlang::Term& declaration, std::string_view key, erlang::Term value);
// Modifies the declaration of a vhost.
void set_default_queue_type(erlang::Term& declaration, QueueType type);
// Changes a queue's type to quorum. Also removes any x-queue-type argument, and clears auto-delete,
// which only classic queues support.
void make_quorum(erlang::Term& declaration);

}  // namespace hot_backup
