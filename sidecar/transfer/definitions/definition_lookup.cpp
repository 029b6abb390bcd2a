#include "sidecar/transfer/definitions/definition_lookup.hpp"

namespace hot_backup {
namespace {

// The declaration of a user is `{user, Name, Properties}`.
Definition user_without_limits(const Definition& user) {
    auto properties = *user.declaration.element(2)->as<erlang::Map>();
    std::erase_if(properties.pairs, [](const auto& pair) { return pair.first.is_atom("limits"); });
    Definition result{user.text, erlang::tuple({erlang::atom("user"), *user.declaration.element(1),
                                                std::move(properties)})};
    result.text.erase("limits");
    return result;
}

std::optional<Definition> limits_of_user(const Definition& user) {
    const auto* limits = user.declaration.element(2)->as<erlang::Map>()->find("limits");
    const auto values = part_of(user.text, "limits");
    if (limits == nullptr || values.empty()) {
        return std::nullopt;
    }
    return Definition{
        {{"user", text_of(user.text, "name")}, {"value", values}},
        erlang::tuple({erlang::atom("user_limits"), *user.declaration.element(1), *limits})};
}

std::optional<Definition> binding_with_text(const DefinitionSet& set, const DefinitionKey& key,
                                            const Json& text) {
    for (auto other = set.lower_bound({key.category, key.vhost, key.name});
         other != set.end() && other->first.name == key.name; ++other) {
        if (other->second.text == text) {
            return other->second;
        }
    }
    return std::nullopt;
}

}  // namespace

DefinitionKey user_limits_key(const std::string& user) {
    return {Category::users, {}, user, "limits"};
}

std::optional<Definition> look_up_definition(const DefinitionSet& set, const DefinitionKey& key,
                                             const Definition& example) {
    if (key.category == Category::users) {
        const auto user = set.find({Category::users, {}, key.name});
        if (user == set.end()) {
            return std::nullopt;
        }
        if (key.is_user_limits()) {
            return limits_of_user(user->second);
        }
        return user_without_limits(user->second);
    }
    if (const auto found = set.find(key); found != set.end()) {
        // RabbitMQ keeps the parameter when its last limit is cleared.
        const bool is_cleared =
            key.is_parameter("vhost-limits") && part_of(found->second.text, "value").empty();
        if (is_cleared) {
            return std::nullopt;
        }
        auto definition = found->second;
        if (key.category == Category::vhosts) {
            definition.text.erase("limits");  // a copy of that parameter
        }
        return definition;
    }
    if (key.category == Category::bindings) {
        return binding_with_text(set, key, example.text);
    }
    return std::nullopt;
}

std::vector<DefinitionKey> owners_of(const DefinitionKey& key, const Definition& definition) {
    std::vector<DefinitionKey> owners;
    if (is_permission(key.category) || key.is_user_limits()) {
        owners.push_back({Category::users, {}, text_of(definition.text, "user")});
    }
    if (!key.vhost.empty()) {
        owners.push_back({Category::vhosts, {}, key.vhost});
    }
    if (key.category == Category::bindings) {
        owners.push_back(as_exported(binding_source(definition.declaration)));
        owners.push_back(as_exported(binding_destination(definition.declaration)));
    }
    std::erase_if(owners, [](const DefinitionKey& owner) { return owner.is_predeclared(); });
    return owners;
}

bool is_container(const DefinitionKey& key) {
    return key.category == Category::vhosts || key.category == Category::queues ||
           key.category == Category::exchanges;
}

}  // namespace hot_backup
