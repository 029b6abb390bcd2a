#include "sidecar/broker/term_json.hpp"

#include "sidecar/base/error.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

Json json_of_atom(const std::string& name) {
    if (name == "true" || name == "false") {
        return name == "true";
    }
    return name == "null" ? Json() : Json(name);
}

}  // namespace

Json json_of_term(const erlang::Term& term) {
    if (const auto* atom = term.as<erlang::Atom>()) {
        return json_of_atom(atom->name);
    }
    if (const auto* binary = term.as<erlang::Binary>()) {
        return binary->bytes;
    }
    if (const auto* integer = term.as<std::int64_t>()) {
        return *integer;
    }
    if (const auto* number = term.as<double>()) {
        return *number;
    }
    if (const auto* list = term.as<erlang::List>()) {
        auto array = Json::array();
        std::ranges::transform(list->elements, std::back_inserter(array), json_of_term);
        return array;
    }
    if (const auto* map = term.as<erlang::Map>()) {
        auto object = Json::object();
        for (const auto& [key, value] : map->pairs) {
            object[json_of_term(key).get<std::string>()] = json_of_term(value);
        }
        return object;
    }
    throw Error(ErrorCode::failed, "the plugin sent an unexpected term", bug_hint);
}

}  // namespace hot_backup
