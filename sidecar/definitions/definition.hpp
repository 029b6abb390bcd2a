// Definition: one vhost, user, policy, queue or other object, and the comparison rules that
// restores, standbys and drills share.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/definitions/records.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// A broker's own comparison with the backup, for a definition that it cannot list.
struct DefinitionVerdict {
    bool same = true;
    std::string detail;
};

struct Definition {
    Json text;                 // as definitions have it: to compare and to show
    erlang::Term declaration;  // as a broker is asked to declare it
    std::optional<DefinitionVerdict> verdict = {};
};

// Returns a string field, or an empty string.
std::string text_of(const Json& definition, const char* key);
// Returns an object field such as "arguments", or an empty object.
Json part_of(const Json& definition, const char* key);

// `section` must be a result of name_of(Category).
Category category_named(std::string_view section);
// "events -> queue orders (key)"
std::string binding_title(const Json& binding);
// Describes how two queues or two exchanges differ, ignoring their names. Empty: they are
// equivalent.
std::string resource_difference(const Json& backup, const Json& target);

}  // namespace hot_backup
