// Definition plan: computes the changes that make a standby's definitions equal to a backup's.
//
// A removal can cascade to the bindings of a queue or an exchange, and to auto-delete exchanges
// that lose their last binding. So the standby is read and planned again after the removals, and
// the declarations come from that second plan.
#pragma once

#include "sidecar/standby/wanted_definitions.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct PlannedChange {
    // `lift`: a vhost's limits are right, but would refuse queues that the backup has.
    enum class Action { add, change, remove, lift };

    Action action = Action::add;
    DefinitionKey key;
    // `Definition`s of docs/internals/protocol.md. The removal, if there is one, must come first.
    std::optional<erlang::Term> removal = {};
    std::optional<erlang::Term> declaration = {};
};

struct DefinitionPlan {
    // In dependency order. Removals are applied in reverse order.
    std::vector<PlannedChange> changes;
    // The rings that have the backup's members and weights in another order.
    std::vector<PlannedRing> rings;
    WantedDefinitions wanted;
};

DefinitionPlan plan_definitions(const BrokerMetadata& backup, const BrokerMetadata& standby,
                                const StandbyRules& rules, const StandbyWishes& wishes);

// The definitions that a new broker does not have.
std::vector<DefinitionKey> find_occupants(const BrokerMetadata& broker, const StandbyRules& rules);

}  // namespace hot_backup
