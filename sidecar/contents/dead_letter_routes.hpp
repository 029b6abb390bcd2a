// Dead letter routes: whether a broker's exchanges and bindings take a dead letter to a queue.
#pragma once

#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/undo/log/discard.hpp"

namespace hot_backup {

// Of several ways, the highest counts.
enum class DeadLetterFate { lost, unknown, queued };

class DeadLetterRoutes {
public:
    using KeyPair = std::pair<std::string, std::string>;

    explicit DeadLetterRoutes(const DefinitionSet& definitions);

    // A DefinitionSet omits what is not durable.
    void add_transient(Snapshot& snapshot);

    // Without a key, the result holds for any key.
    DeadLetterFate fate(const QueueName& from, const DeadLetterRoute& route) const;

    // The queues and exchanges to which the exchange may pass a message, if that is known to be
    // the same for both routing keys.
    std::optional<std::set<DefinitionKey>> common_destinations(const QueueName& exchange,
                                                               const KeyPair& keys) const;

private:
    struct Router {
        std::string type = {};  // empty: unknown
        std::optional<std::string> alternate = {};
        std::set<std::pair<std::string, DefinitionKey>> bindings = {};  // key and destination
    };

    void add_binding(const erlang::Term& declaration);
    void add_alternates_of_policies(const DefinitionSet& definitions);
    DeadLetterFate fate_in_queue(const QueueName& from, const QueueName& queue) const;
    DeadLetterFate follow(const QueueName& from, const DeadLetterRoute& route,
                          std::set<std::string>& visited) const;

    std::map<QueueName, Router> exchanges_;
    std::set<QueueName> transient_exchanges_;  // their alternate exchanges are unknown
    std::set<QueueName> queues_;
};

}  // namespace hot_backup
