// Definition catalog: all durable definitions of a broker in one map. Unlike a DefinitionSet it has
// internal exchanges too, and keeps names as the bytes that they are.
#pragma once

#include "sidecar/transfer/target/hash_rings.hpp"

#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct DefinitionKey {
    Category category = Category::other;
    // Both as in a SkippedRecord. Vhosts, users and global parameters have no vhost.
    std::string vhost = {};
    std::string name = {};
    // A parameter's component, the user of a permission, or a binding's encoded declaration.
    std::string qualifier = {};

    auto operator<=>(const DefinitionKey&) const = default;

    bool is_parameter(std::string_view component) const {
        return category == Category::parameters && qualifier == component;
    }
    bool is_policy() const {
        return category == Category::policies || is_parameter("operator_policy");
    }
};

// "policy ttl in vhost /": for messages.
std::string describe(const DefinitionKey& key);

// Of a binding's declaration.
DefinitionKey binding_source(const erlang::Term& binding);
DefinitionKey binding_destination(const erlang::Term& binding);

using Definitions = std::map<DefinitionKey, Definition>;

struct DefinitionCatalog {
    std::string rabbitmq_version = {};
    Definitions definitions = {};  // without the exchanges that RabbitMQ declares itself
    std::map<QueueName, HashRing> rings = {};
    SkippedRecords skipped = {};

    // Whether it may have a record of this key that cannot be interpreted.
    bool may_have_skipped(const DefinitionKey& key) const;
    bool operator==(const DefinitionCatalog& other) const;
};

// Throws Error as write_definitions() does.
DefinitionCatalog read_catalog(Snapshot& snapshot, const std::string& rabbitmq_version);

}  // namespace hot_backup
