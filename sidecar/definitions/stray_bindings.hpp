// Stray bindings: durable bindings whose exchange no longer exists.
//
// They are harmless on a running node, where they route nothing. But up to RabbitMQ 3.12, vhost
// recovery looks up the exchange of each durable binding and fails if it is missing
// (rabbit_binding:recover_semi_durable_route/3), which stops all queues of the vhost. From 3.13 on,
// recovery continues with a warning, and Khepri has no such step. In releases 3.8 to 4.3, no other
// metadata that a running node tolerates makes recovery fail.
#pragma once

#include "sidecar/definitions/records.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/definitions/stray_binding.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

namespace hot_backup {

// Whether a stray binding prevents its vhost from starting in this release, such as "3.12.14".
bool stops_at_stray_bindings(std::string_view rabbitmq_version);

// Finds stray bindings while tables are replayed: first the exchanges, then the bindings. Keeps the
// names of the durable exchanges and the stray bindings in memory.
class StrayBindings {
public:
    // Adds the record of a durable exchange or binding. Ignores other categories.
    void write(Category category, const erlang::Term& record);
    // Removes the exchange or binding with this table key.
    void remove(Category category, const erlang::Term& key);
    // Applies a snapshot item, which is a write or a deletion. Does not decode a written binding
    // whose encoded exchange name is already known.
    void replay(const Item& item);

    // The stray bindings, ordered by vhost and exchange.
    std::vector<StrayBinding> found() const;

private:
    using Name = std::pair<std::string, std::string>;  // virtual host, exchange

    std::set<Name> exchanges_;
    std::unordered_set<std::string> encoded_;  // encoded names of replayed exchanges
    std::map<Name, std::map<std::string, StrayBinding>> strays_;  // by their encoded keys
};

// The short summary of stray bindings that `create` prints.
std::vector<std::string> warnings_of(const std::vector<StrayBinding>& strays,
                                     std::string_view rabbitmq_version);

// Returns the stray bindings that would prevent a vhost from starting on a restored node. Empty if
// this release tolerates them.
std::vector<StrayBinding> find_stray_bindings(Snapshot& snapshot,
                                              std::string_view rabbitmq_version);

}  // namespace hot_backup
