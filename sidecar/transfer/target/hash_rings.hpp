// Hash rings: makes consistent hash exchanges route each key to the same queue as in the backup.
//
// Such an exchange gives each new destination the next buckets of its ring, as many as the
// binding's weight. So the routing depends on the order in which the bindings were made.
#pragma once

#include "sidecar/transfer/definitions/plugin_state.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct RingMember {
    std::string kind;  // "queue" or "exchange"
    std::string name;
    std::uint64_t weight = 0;

    bool operator==(const RingMember&) const = default;
};
using HashRing = std::vector<RingMember>;  // in the order of the buckets

// Returns the hash rings, keyed by exchange.
std::map<QueueName, HashRing> read_hash_rings(Snapshot& metadata);

struct PlannedRing {
    QueueName exchange;            // in the target
    std::optional<HashRing> ring;  // none: the backup does not have it
    bool gets_bindings = false;    // from this restore
};

// Plans the rings of the exchanges in `difference`, and sorts their missing bindings into ring
// order. `moved_from`: the backup's single vhost, if it is restored under another name.
std::vector<PlannedRing> plan_hash_rings(DefinitionDifference& difference, Snapshot& metadata,
                                         const DefinitionSet& backup,
                                         const std::optional<std::string>& moved_from);

// Call it after the declarations. Reorders a ring that got bindings and has the backup's members
// and weights; its keys have just moved anyway. Names the other rings that differ.
std::vector<StateNotice> restore_hash_rings(const std::vector<PlannedRing>& rings,
                                            TransferTarget& target);

}  // namespace hot_backup
