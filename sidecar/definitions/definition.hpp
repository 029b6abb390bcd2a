// Definition: one vhost, user, policy, queue or other object, and the key that identifies it.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/definitions/records.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <optional>
#include <string>

namespace hot_backup {

struct DefinitionKey {
    Category category = Category::other;
    // Same format as in SkippedRecord. Vhosts, users and global parameters have no vhost.
    std::string vhost = {};
    std::string name = {};
    // A parameter's component, the user of a permission, or a binding's encoded declaration.
    std::string qualifier = {};

    auto operator<=>(const DefinitionKey&) const = default;

    QueueName resource() const { return {vhost, name}; }
    bool is_parameter(std::string_view component) const {
        return category == Category::parameters && qualifier == component;
    }
    // RabbitMQ declares the amq.* exchanges itself, and reserves their names.
    bool is_predeclared() const {
        return category == Category::exchanges && name.starts_with("amq.");
    }
    // Only an undo treats these as a definition of their own (definition_lookup.hpp).
    bool is_user_limits() const { return category == Category::users && qualifier == "limits"; }
    bool is_policy() const {
        return category == Category::policies || is_parameter("operator_policy");
    }
};

DefinitionKey key_of(Category category, const erlang::Term& declaration);
inline DefinitionKey queue_key(const QueueName& queue) {
    return {Category::queues, queue.vhost, queue.name};
}
inline DefinitionKey exchange_key(const QueueName& exchange) {
    return {Category::exchanges, exchange.vhost, exchange.name};
}
// Both take the declaration of a binding.
DefinitionKey binding_source(const erlang::Term& binding);
DefinitionKey binding_destination(const erlang::Term& binding);
// Spells the vhost and the name as definitions JSON does: invalid UTF-8 becomes U+FFFD.
DefinitionKey as_exported(DefinitionKey key);
// Describes the key for output: "policy ttl in vhost /".
std::string describe(const DefinitionKey& key);
// A name that identifies the definition without the key's qualifier.
std::string reported_name(const DefinitionKey& key, const Json& text);

// A broker's own comparison with the backup, for a definition that it cannot list.
struct DefinitionVerdict {
    bool same = true;
    std::string detail;
};

struct Definition {
    Json text;                 // definitions JSON, for comparison and display
    erlang::Term declaration;  // the form that is sent to a broker
    std::optional<DefinitionVerdict> verdict = {};
    std::size_t position = 0;  // orders definitions as in their snapshot
};

AnyQueueType queue_type_of(const Definition& queue);
// Returns a string field, or an empty string.
std::string text_of(const Json& definition, const char* key);
// Returns an object field such as "arguments", or an empty object.
Json part_of(const Json& definition, const char* key);

}  // namespace hot_backup
