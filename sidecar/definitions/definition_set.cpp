#include "sidecar/definitions/definition_set.hpp"

#include "sidecar/definitions/declaration.hpp"
#include "sidecar/definitions/definitions.hpp"
#include "sidecar/definitions/policy_matching.hpp"

#include <utility>

namespace hot_backup {
namespace {

// A later record replaces an earlier one.
void add_definition(DefinitionSet& set, DefinitionKey key, Definition definition) {
    if (!key.is_predeclared()) {
        definition.position = set.size();
        set.insert_or_assign(std::move(key), std::move(definition));
    }
}

}  // namespace

std::ranges::subrange<DefinitionSet::const_iterator> in_category(const DefinitionSet& set,
                                                                 Category category) {
    const auto next = static_cast<Category>(static_cast<int>(category) + 1);
    return {set.lower_bound({category}), set.lower_bound({next})};
}

std::string exchange_type_in(const DefinitionSet& set, const QueueName& exchange) {
    const auto found = set.find(exchange_key(exchange));
    return found == set.end() ? "" : text_of(found->second.text, "type");
}

bool is_non_durable(const DefinitionSet& set, const DefinitionKey& key) {
    const auto found = set.find(key);
    if (found == set.end()) {
        return false;
    }
    const auto& definition = found->second;
    if (key.category == Category::bindings) {
        return is_non_durable(set, as_exported(binding_source(definition.declaration))) ||
               is_non_durable(set, as_exported(binding_destination(definition.declaration)));
    }
    return key.category == Category::exchanges && !definition.text.value("durable", true);
}

DefinitionSet read_all_definitions(Snapshot& snapshot, const std::string& rabbitmq_version) {
    DefinitionSet set;
    const auto add = [&](Category category, std::string_view text, const erlang::Term& record) {
        Definition definition{category == Category::bindings ? Json() : Json::parse(text),
                              declaration_of(category, record)};
        auto key = key_of(category, definition.declaration);
        add_definition(set, std::move(key), std::move(definition));
    };
    for_each_definition(snapshot,
                        {.rabbitmq_version = rabbitmq_version, .internal_exchanges = true}, add);
    return set;
}

DefinitionSet read_definitions(Snapshot& snapshot, const std::string& rabbitmq_version,
                               const DefinitionScope& scope) {
    DefinitionSet set;
    const auto add = [&](Category category, std::string_view text, const erlang::Term& record) {
        const bool global = category == Category::users || category == Category::global_parameters;
        if (!scope.others && (global || is_permission(category))) {
            return;
        }
        Definition definition{Json::parse(text), {}};
        const auto* vhost = category == Category::vhosts ? "name" : "vhost";
        if (!global && !scope.vhosts.contains(text_of(definition.text, vhost))) {
            return;
        }
        if (category == Category::policies) {
            const PolicyMatcher validated(definition);  // throws UnknownShape
        }
        definition.declaration = declaration_of(category, record);
        if (!global && scope.to_vhost) {
            definition.text[vhost] = *scope.to_vhost;
            move_declaration(definition.declaration, *scope.to_vhost);
        }
        auto key = as_exported(key_of(category, definition.declaration));
        add_definition(set, std::move(key), std::move(definition));
    };
    const DefinitionsHeader header{.rabbitmq_version = rabbitmq_version,
                                   .internal_exchanges = true,
                                   .non_durable_exchanges = true};
    for_each_definition(snapshot, header, add);
    return set;
}

}  // namespace hot_backup
