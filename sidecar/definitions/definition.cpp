#include "sidecar/definitions/definition.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/text.hpp"

#include <utility>

namespace hot_backup {
namespace {

const std::string& declared_name(const erlang::Term& declaration, std::size_t number) {
    return declaration.element(number)->as<erlang::Binary>()->bytes;
}

}  // namespace

// The shapes of the declarations are in docs/internals/protocol.md.
DefinitionKey key_of(Category category, const erlang::Term& declaration) {
    const auto at = [&](std::size_t number) { return declared_name(declaration, number); };
    switch (category) {
        case Category::permissions:
            return {category, at(1), at(2), at(2)};
        case Category::topic_permissions:
        case Category::parameters:
            return {category, at(1), at(2) + ' ' + at(3), at(2)};
        case Category::policies:
            return {category, at(1), at(3)};
        case Category::queues:
        case Category::exchanges:
            return {category, at(1), at(2)};
        case Category::bindings: {
            std::string encoded;
            erlang::encode_item(declaration, encoded);
            const auto& kind = declaration.element(3)->as<erlang::Atom>()->name;
            return {category, at(1), at(2) + " -> " + kind + ' ' + at(4) + " (" + at(5) + ')',
                    std::move(encoded)};
        }
        default:
            return {category, {}, at(1)};
    }
}

DefinitionKey binding_source(const erlang::Term& binding) {
    return {Category::exchanges, declared_name(binding, 1), declared_name(binding, 2)};
}

DefinitionKey binding_destination(const erlang::Term& binding) {
    return {binding.element(3)->is_atom("queue") ? Category::queues : Category::exchanges,
            declared_name(binding, 1), declared_name(binding, 4)};
}

DefinitionKey as_exported(DefinitionKey key) {
    key.vhost = replace_invalid_utf8(key.vhost);
    key.name = replace_invalid_utf8(key.name);
    return key;
}

std::string describe(const DefinitionKey& key) {
    return replace_invalid_utf8(std::string(singular_of(key.category)) +
                                (is_permission(key.category) ? " of " : " ") + key.name +
                                (key.vhost.empty() ? "" : " in vhost " + key.vhost));
}

std::string reported_name(const DefinitionKey& key, const Json& text) {
    if (key.category == Category::topic_permissions) {
        return text_of(text, "user") + " on " + text_of(text, "exchange");
    }
    if (key.category == Category::bindings && !text.at("arguments").empty()) {
        return key.name + " " + to_line(text.at("arguments"));
    }
    return key.name;
}

AnyQueueType queue_type_of(const Definition& queue) {
    return AnyQueueType::from_name(text_of(queue.text, "type"));
}

std::string text_of(const Json& definition, const char* key) {
    const auto found = definition.find(key);
    return found != definition.end() && found->is_string() ? found->get<std::string>()
                                                           : std::string();
}

Json part_of(const Json& definition, const char* key) {
    return definition.value(key, Json::object());
}

}  // namespace hot_backup
