// Definition event: a definition that was removed, changed or added between two backups.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/transfer/definitions/definition_reversal.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct DefinitionEvent {
    enum class Kind { removal, change, addition };

    Kind kind = Kind::removal;
    DefinitionKey key = {};
    // Both may contain credentials, and must not be printed.
    std::optional<Definition> old_value = {};
    std::optional<Definition> new_value = {};
    // The permissions and limits that were removed together with a user.
    DefinitionSet dependents = {};
    Timestamp from = {};  // the times of the backups around it
    Timestamp to = {};
    std::size_t before = 0;  // those backups, in the chain
    std::size_t after = 0;

    // Eight hexadecimal digits, which are the same in every search.
    std::string id() const;
    // For JSON: "binding", "policy", "operator_policy", "user", "user_limits", "permission",
    // "topic_permission", "parameter", "global_parameter", "vhost_limits", "vhost", "queue" or
    // "exchange".
    std::string object() const;
    std::string vhost() const;  // empty for users, their limits and global parameters
    std::string name() const;
    // The user that it is about, or whose permission or limits it is about; otherwise empty.
    std::string user() const;
    // Whether undoing it changes who may log in, or what they may do.
    bool is_access() const;
    // `live` is from read_definitions(), with `others` and the event's vhost. An addition is undone
    // if the definition is gone.
    bool is_undone(const DefinitionSet& live) const;
};

std::string name_of(DefinitionEvent::Kind kind);
// "policy ttl in vhost /". A change adds the names of its fields: "user app (password, tags)".
std::string subject_of(const DefinitionEvent& event);
// "the removal of policy ttl in vhost / between TIME and TIME".
std::string describe(const DefinitionEvent& event);

// What undoes these events, which may be in any order. Each definition returns to its value before
// the first of them. Pass a period's additions too, so that what was added in it stays away.
DefinitionReversals reversals_of(std::vector<DefinitionEvent> events);
// The additions among a period's events that the broker still has, and that did not merely replace
// a definition that was removed earlier in the period. It omits those that would be removed with
// another one, such as the bindings of an added queue.
std::vector<DefinitionEvent> remaining_additions(std::vector<DefinitionEvent> events,
                                                 const DefinitionSet& live);

}  // namespace hot_backup
