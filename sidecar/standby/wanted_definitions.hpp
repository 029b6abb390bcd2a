// Wanted definitions: a backup's definitions, adapted to the standby's RabbitMQ version. They
// exclude the standby's own definitions and those held back until a promotion.
#pragma once

#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/standby/standby_state.hpp"
#include "sidecar/transfer/target/hash_rings.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// One side of the comparison: the backup or the standby.
struct BrokerMetadata {
    std::string rabbitmq_version = {};
    DefinitionSet definitions = {};
    std::map<QueueName, HashRing> rings = {};
    SkippedRecords skipped = {};

    // Whether one of the records that cannot be interpreted may have this key.
    bool may_have_skipped(const DefinitionKey& key) const;
    // Removes the excluded queues with their bindings, and the excluded vhosts with their contents.
    void remove(const Exclusion& exclusion);
    bool operator==(const BrokerMetadata& other) const;
};

// Throws Error as write_definitions() does.
BrokerMetadata read_broker_metadata(Snapshot& snapshot, const std::string& rabbitmq_version);

// The definitions that the standby accepts, and those that it declares automatically.
struct StandbyRules : DefinitionRules {
    std::set<std::string> parameter_components = {};
    // The default users, limits and operator policies of the node's configuration.
    std::set<DefinitionKey> configured = {};
};

struct StandbyWishes {
    OwnDefinitions own = {};
    bool quorum = false;
    bool promoted = false;  // nothing is held back
    Exclusion exclusion = {};
};

struct WantedDefinitions {
    DefinitionSet definitions;
    std::set<DefinitionKey> held_back;
    std::vector<std::string> problems;  // something is lost
    std::vector<std::string> notices;   // nothing is lost
};

// Whether following leaves this definition untouched, regardless of the backup.
bool belongs_to_standby(const DefinitionKey& key, const StandbyRules& rules,
                        const OwnDefinitions& own);

WantedDefinitions want_definitions(const BrokerMetadata& backup, const BrokerMetadata& standby,
                                   const StandbyRules& rules, const StandbyWishes& wishes);

// The first few of `names`, and the number of the others.
std::string abridged(const std::vector<std::string>& names);

}  // namespace hot_backup
