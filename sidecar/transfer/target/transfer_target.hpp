// Transfer target: the live broker that gets definitions and messages, however it is reached.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/transfer/definitions/missing_definitions.hpp"
#include "sidecar/transfer/target/live_definitions.hpp"
#include "sidecar/transfer/target/queue_delivery.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

class TransferTarget {
public:
    virtual ~TransferTarget() = default;

    virtual const NodeIdentity& identity() const = 0;
    // The session for operations that need the plugin. Null if the target is reached without it.
    virtual Broker* plugin() = 0;

    // Returns the target's definitions within `scope`. A target that cannot list its definitions is
    // probed for those that `queues` of `backup` need.
    virtual DefinitionSet read_definitions(const DefinitionScope& scope,
                                           const DefinitionSet& backup,
                                           const std::vector<QueueMove>& queues) = 0;
    // Call read_definitions() first.
    virtual DefinitionRules definition_rules() = 0;
    // Dependencies must come first. A rejected declaration affects only those that depend on it.
    virtual std::vector<Refusal> declare(const std::vector<erlang::Term>& declarations) = 0;

    // Returns each queue's occupancy, in the order of `queues`; nothing if a queue reports none.
    virtual std::vector<std::optional<Occupancy>> look_at_queues(
        const std::vector<QueueName>& queues) = 0;
    // Resets the queues' expiry timers, where RabbitMQ allows it.
    virtual void keep_queues(const std::vector<QueueName>& queues) = 0;
    // Deletes a classic queue that was just declared, if it is empty and unused.
    virtual void withdraw_queue(const QueueName& queue) = 0;

    // Begins or continues the delivery of `transfer` to the queue. `position` is where it begins
    // when the target does not remember it.
    virtual std::unique_ptr<QueueDelivery> begin_delivery(const std::string& transfer,
                                                          const QueueName& queue,
                                                          std::uint64_t position,
                                                          DeliveryCallbacks callbacks) = 0;

    // Call it regularly while the target is idle, because the target drops silent connections.
    // Throws on an interrupt.
    virtual void poll() = 0;
    // `chore` is called often while waiting for the target. It must not use the target.
    virtual void on_wait(std::function<void()> chore) = 0;
};

}  // namespace hot_backup
