#include "sidecar/definitions/declaration.hpp"

#include "sidecar/base/text.hpp"

#include <array>
#include <utility>
#include <vector>

namespace hot_backup {
namespace {

using erlang::atom;
using erlang::binary;
using erlang::Term;
using erlang::tuple;

// Positions in `{queue, VHost, Name, Type, AutoDelete, Arguments}`.
constexpr std::size_t declared_vhost_at = 1;
constexpr std::size_t declared_name_at = 2;
constexpr std::size_t declared_type_at = 3;
constexpr std::size_t declared_auto_delete_at = 4;
constexpr std::size_t declared_arguments_at = 5;
// Positions in `{parameter, VHost, Component, Name, Value}`.
constexpr std::size_t declared_parameter_name_at = 3;
constexpr std::size_t declared_value_at = 4;

Term boolean_atom(bool value) {
    return atom(value ? "true" : "false");
}

// Some releases represent an empty argument table as an empty map.
Term argument_table(const Term& arguments) {
    return arguments.as<erlang::List>() != nullptr ? arguments : erlang::list({});
}

Term vhost_declaration(const Term& record) {
    const auto vhost = vhost_of(record);
    return tuple({atom("vhost"), binary(vhost.name), importable_metadata(vhost)});
}

Term user_declaration(const Term& record) {
    const auto user = user_of(record);
    std::string tags;
    for (const auto tag : user.tags) {
        tags.append(tags.empty() ? "" : ",").append(tag);
    }
    auto properties = erlang::map({{"password_hash", binary(to_base64(user.password_hash))},
                                   {"hashing_algorithm", binary(user.hashing_algorithm)},
                                   {"tags", binary(tags)}});
    if (user.limits != nullptr && user.limits->as<erlang::Map>() != nullptr) {
        std::get<erlang::Map>(properties.value()).pairs.emplace_back(atom("limits"), *user.limits);
    }
    return tuple({atom("user"), binary(user.name), std::move(properties)});
}

Term permission_declaration(const Term& record) {
    const auto permission = permission_of(record);
    return tuple({atom("permission"), binary(permission.vhost), binary(permission.user),
                  binary(permission.configure), binary(permission.write), binary(permission.read)});
}

Term topic_permission_declaration(const Term& record) {
    const auto permission = topic_permission_of(record);
    return tuple({atom("topic_permission"), binary(permission.vhost), binary(permission.user),
                  binary(permission.exchange), binary(permission.write), binary(permission.read)});
}

Term parameter_declaration(const Term& record) {
    const auto parameter = parameter_of(record);
    return tuple({atom("parameter"), binary(parameter.vhost), binary(parameter.component),
                  binary(parameter.name), *parameter.value});
}

Term global_parameter_declaration(const Term& record) {
    const auto parameter = global_parameter_of(record);
    return tuple({atom("global_parameter"), binary(parameter.name), *parameter.value});
}

Term queue_declaration(const Term& record) {
    const auto queue = queue_of(record);
    return tuple({atom("queue"), binary(queue.resource.vhost), binary(queue.resource.name),
                  binary(queue.type.name()), boolean_atom(queue.auto_delete),
                  argument_table(*queue.arguments)});
}

Term exchange_declaration(const Term& record) {
    const auto exchange = exchange_of(record);
    return tuple({atom(exchange.durable ? "exchange" : "non_durable_exchange"),
                  binary(exchange.resource.vhost), binary(exchange.resource.name),
                  binary(exchange.type), boolean_atom(exchange.auto_delete),
                  boolean_atom(exchange.internal), argument_table(*exchange.arguments)});
}

Term binding_declaration(const Term& record) {
    const auto binding = binding_of(record);
    return tuple({atom("binding"), binary(binding.source.vhost), binary(binding.source.name),
                  atom(binding.destination.kind), binary(binding.destination.name),
                  binary(binding.routing_key), argument_table(*binding.arguments)});
}

Term& tuple_field(Term& declaration, std::size_t number) {
    return std::get<erlang::Tuple>(declaration.value()).elements.at(number);
}

// Removes the refused keys from a map, or from a list of tuples that begin with their key.
void erase_keys(Term& list, const std::function<bool(const std::string& key)>& refused) {
    if (auto* map = std::get_if<erlang::Map>(&list.value())) {
        std::erase_if(map->pairs, [&](const std::pair<Term, Term>& pair) {
            const auto* key = pair.first.as<erlang::Binary>();
            return key != nullptr && refused(key->bytes);
        });
    }
    if (!std::holds_alternative<erlang::List>(list.value())) {
        return;
    }
    std::erase_if(std::get<erlang::List>(list.value()).elements, [&](const Term& row) {
        const auto* key =
            row.element(0) != nullptr ? row.element(0)->as<erlang::Binary>() : nullptr;
        return key != nullptr && refused(key->bytes);
    });
}

// The value of a key in a map or a property list. An absent key is added.
Term& property_value(Term& properties, const Term& key) {
    if (auto* map = std::get_if<erlang::Map>(&properties.value())) {
        const auto pair = std::ranges::find(map->pairs, key, &std::pair<Term, Term>::first);
        return pair != map->pairs.end() ? pair->second
                                        : map->pairs.emplace_back(key, erlang::list({})).second;
    }
    auto& rows = std::get<erlang::List>(properties.value()).elements;
    const auto row =
        std::ranges::find_if(rows, [&](Term& one) { return tuple_field(one, 0) == key; });
    return tuple_field(row != rows.end() ? *row : rows.emplace_back(tuple({key, erlang::list({})})),
                       1);
}

Term& policy_property(Term& declaration, std::string_view name) {
    return property_value(tuple_field(declaration, declared_value_at), binary(name));
}

}  // namespace

Term declaration_of(Category category, const Term& record) {
    // In the order of Category. A policy is declared as a parameter.
    constexpr std::array converters{user_declaration,       vhost_declaration,
                                    permission_declaration, topic_permission_declaration,
                                    parameter_declaration,  global_parameter_declaration,
                                    parameter_declaration,  queue_declaration,
                                    exchange_declaration,   binding_declaration};
    return converters.at(static_cast<std::size_t>(category))(record);
}

void move_declaration(Term& declaration, std::string_view to_vhost) {
    tuple_field(declaration, declared_vhost_at) = binary(to_vhost);
}

void rename_queue(Term& declaration, std::string_view name) {
    tuple_field(declaration, declared_name_at) = binary(name);
}

void leave_out(Term& declaration, const std::function<bool(const std::string& key)>& refused) {
    if (tuple_field(declaration, 0).is_atom("queue")) {
        erase_keys(tuple_field(declaration, declared_arguments_at), refused);
        return;
    }
    erase_keys(policy_property(declaration, "definition"), refused);
}

void rename_policy(Term& declaration, std::string_view name, std::int64_t priority) {
    tuple_field(declaration, declared_parameter_name_at) = binary(name);
    policy_property(declaration, "priority") = Term(priority);
}

void set_policy_key(Term& declaration, std::string_view key, Term value) {
    property_value(policy_property(declaration, "definition"), binary(key)) = std::move(value);
}

void set_default_queue_type(Term& declaration, QueueType type) {
    constexpr std::size_t metadata_at = 2;
    property_value(tuple_field(declaration, metadata_at), atom("default_queue_type")) =
        binary(queue_type_name(type));
}

void make_quorum(Term& declaration) {
    tuple_field(declaration, declared_type_at) = binary(queue_type_name(QueueType::quorum));
    tuple_field(declaration, declared_auto_delete_at) = boolean_atom(false);
    erase_keys(tuple_field(declaration, declared_arguments_at),
               [](const std::string& key) { return key == "x-queue-type"; });
}

}  // namespace hot_backup
