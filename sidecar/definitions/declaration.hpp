// What a broker is asked to declare: `Definition` in docs/internals/protocol.md. It has what the
// record in the backup has, the types of arguments included, which definitions JSON has no place
// for.
#pragma once

#include "sidecar/definitions/records.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace hot_backup {

// `category` is that of the record, and must not be `other`.
erlang::Term declaration_of(Category category, const erlang::Term& record);

// The changes that a declaration may need before it is sent.

// Of what is of a vhost, or of a vhost itself.
void move_declaration(erlang::Term& declaration, std::string_view to_vhost);
void rename_queue(erlang::Term& declaration, std::string_view name);
// Of a queue, or of a policy: takes the arguments, or the keys, out that are refused.
void leave_out(erlang::Term& declaration,
               const std::function<bool(const std::string& key)>& refused);
// Of a policy or an operator policy.
void rename_policy(erlang::Term& declaration, std::string_view name, std::int64_t priority);
void set_policy_key(erlang::Term& declaration, std::string_view key, erlang::Term value);
// Of a vhost.
void set_default_queue_type(erlang::Term& declaration, QueueType type);
// Of a queue. Its type may be among its arguments as well. Only classic queues can be deleted
// automatically.
void make_quorum(erlang::Term& declaration);

}  // namespace hot_backup
