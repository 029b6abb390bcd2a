// Definition set: the definitions of a backup or a live broker, in memory.
#pragma once

#include "sidecar/definitions/definition.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"

#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>

namespace hot_backup {

// Never contains the exchanges that RabbitMQ declares itself.
using DefinitionSet = std::map<DefinitionKey, Definition>;

std::ranges::subrange<DefinitionSet::const_iterator> in_category(const DefinitionSet& set,
                                                                 Category category);
// Empty if the set does not contain the exchange.
std::string exchange_type_in(const DefinitionSet& set, const QueueName& exchange);

// Whether it is a non-durable exchange of the set, or a binding from or to one. Its clients declare
// it again after a restart, so it matters only as a route to a restored queue.
bool is_non_durable(const DefinitionSet& set, const DefinitionKey& key);

// Reads all durable definitions, including internal exchanges. Keys have the exact bytes of the
// names. Bindings have no text, because their keys identify them completely. Throws Error as
// write_definitions() does.
DefinitionSet read_all_definitions(Snapshot& snapshot, const std::string& rabbitmq_version);

struct DefinitionScope {
    std::set<std::string> vhosts;
    bool others = false;                       // also users, permissions and global parameters
    std::optional<std::string> to_vhost = {};  // a new name for the only vhost
};

// Reads the same definitions within `scope`, and the non-durable exchanges, with keys
// as_exported(). A policy with an unsupported pattern becomes a skipped record. Throws Error as
// write_definitions() does.
DefinitionSet read_definitions(Snapshot& snapshot, const std::string& rabbitmq_version,
                               const DefinitionScope& scope);

}  // namespace hot_backup
