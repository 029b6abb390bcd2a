#include "sidecar/standby/definition_catalog.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/definitions/amqp_table.hpp"
#include "sidecar/definitions/declaration.hpp"
#include "sidecar/definitions/definitions.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

const std::string& declared_name(const erlang::Term& declaration, std::size_t number) {
    return declaration.element(number)->as<erlang::Binary>()->bytes;
}

// The shapes of the declarations are in docs/internals/protocol.md.
DefinitionKey key_of_declaration(Category category, const erlang::Term& declaration) {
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

Json exchange_text(const Exchange& exchange) {
    std::string arguments;
    JsonWriter writer(arguments);
    write_amqp_table(writer, *exchange.arguments);
    return {{"type", std::string(exchange.type)},
            {"auto_delete", exchange.auto_delete},
            {"internal", exchange.internal},
            {"arguments", Json::parse(arguments)}};
}

}  // namespace

std::string describe(const DefinitionKey& key) {
    const bool of_user =
        key.category == Category::permissions || key.category == Category::topic_permissions;
    return replace_invalid_utf8(std::string(singular_of(key.category)) + (of_user ? " of " : " ") +
                                key.name + (key.vhost.empty() ? "" : " in vhost " + key.vhost));
}

DefinitionKey binding_source(const erlang::Term& binding) {
    return {Category::exchanges, declared_name(binding, 1), declared_name(binding, 2)};
}

DefinitionKey binding_destination(const erlang::Term& binding) {
    return {binding.element(3)->is_atom("queue") ? Category::queues : Category::exchanges,
            declared_name(binding, 1), declared_name(binding, 4)};
}

bool DefinitionCatalog::may_have_skipped(const DefinitionKey& key) const {
    const auto has = [&](const std::string& vhost, const std::string& name) {
        const auto found = skipped.lower_bound({key.category, vhost, name, {}, {}});
        return found != skipped.end() && found->category == key.category && found->vhost == vhost &&
               found->name == name;
    };
    // A record without a readable name can be any of its category.
    return !skipped.empty() && (has(key.vhost, key.name) || has({}, {}));
}

bool DefinitionCatalog::operator==(const DefinitionCatalog& other) const {
    return rabbitmq_version == other.rabbitmq_version && rings == other.rings &&
           skipped == other.skipped &&
           std::ranges::equal(definitions, other.definitions, [](const auto& a, const auto& b) {
               return a.second.declaration == b.second.declaration;
           });
}

DefinitionCatalog read_catalog(Snapshot& snapshot, const std::string& rabbitmq_version) {
    DefinitionCatalog catalog{rabbitmq_version};
    const auto insert = [&](Category category, Json text, const erlang::Term& record) {
        auto declaration = declaration_of(name_of(category), record);
        auto key = key_of_declaration(category, declaration);
        catalog.definitions.emplace(std::move(key),
                                    Definition{std::move(text), std::move(declaration)});
    };
    for_each_definition(
        snapshot, {rabbitmq_version},
        [&](std::string_view section, std::string_view text, const erlang::Term& record) {
            const auto category = category_named(section);
            // A binding is compared by its key alone.
            if (category != Category::exchanges) {
                insert(category, category == Category::bindings ? Json() : Json::parse(text),
                       record);
            }
        });
    // Exported definitions lack the internal exchanges.
    snapshot.for_each(Category::exchanges, [&](const erlang::Term& record) {
        const auto exchange = exchange_of(record);
        const auto name = exchange.resource.name;
        if (exchange.durable && !name.empty() && !name.starts_with("amq.")) {
            insert(Category::exchanges, exchange_text(exchange), record);
        }
    });
    catalog.rings = read_hash_rings(snapshot);
    catalog.skipped = snapshot.skipped();
    return catalog;
}

}  // namespace hot_backup
