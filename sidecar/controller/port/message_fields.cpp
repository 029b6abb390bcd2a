#include "sidecar/controller/port/message_fields.hpp"

#include <algorithm>
#include <array>

namespace hot_backup::controller {
namespace {

constexpr std::array keys_of_atoms{"activity", "code",    "kind",    "lane",
                                   "level",    "outcome", "request", "step"};

erlang::Term map_of_object(const Json& object) {
    erlang::Map map;
    for (const auto& [key, value] : object.items()) {
        const bool is_atom = value.is_string() && std::ranges::contains(keys_of_atoms, key);
        map.pairs.emplace_back(erlang::atom(key), is_atom ? erlang::atom(value.get<std::string>())
                                                          : term_of_json(value));
    }
    return map;
}

Step step_named(const std::string& name) {
    for (auto step = Step::hook; step != Step::round; step = Step(std::to_underlying(step) + 1)) {
        if (name == name_of(step)) {
            return step;
        }
    }
    return Step::round;
}

}  // namespace

erlang::Term term_of_json(const Json& json) {
    if (json.is_object()) {
        return map_of_object(json);
    }
    if (json.is_array()) {
        erlang::List list;
        std::ranges::transform(json, std::back_inserter(list.elements), term_of_json);
        return list;
    }
    if (json.is_string()) {
        return erlang::binary(json.get_ref<const std::string&>());
    }
    if (json.is_number()) {
        return json.get<std::int64_t>();
    }
    return erlang::atom(json.dump());
}

StepError error_in(const Json& fields) {
    return {.code = fields.at("code"),
            .message = fields.at("message"),
            .hint = fields.value("hint", ""),
            .cause = fields.value("cause", ""),
            .job = fields.value("job", std::int64_t{0}),
            .node = fields.value("node", "")};
}

Json fields_of(const StepError& error) {
    Json fields{{"code", error.code}, {"message", error.message}, {"hint", error.hint}};
    if (!error.cause.empty()) {
        fields["cause"] = error.cause;
    }
    if (!error.node.empty()) {
        fields["node"] = error.node;
    }
    return fields;
}

Failures failures_in(const Json& list) {
    Failures failures;
    for (const auto& one : list) {
        failures.push_back({one.at("node"), step_named(one.at("step")), error_in(one.at("error"))});
    }
    return failures;
}

Json fields_of(const Failures& failures) {
    auto list = Json::array();
    for (const auto& [node, step, error] : failures) {
        list.push_back({{"node", node}, {"step", name_of(step)}, {"error", fields_of(error)}});
    }
    return list;
}

}  // namespace hot_backup::controller
