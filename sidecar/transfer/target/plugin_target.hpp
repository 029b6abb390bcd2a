// Plugin target: a node that is reached through the plugin's operations
// (docs/internals/protocol.md).
#pragma once

#include "sidecar/transfer/target/transfer_target.hpp"

#include <utility>

namespace hot_backup {

class PluginTarget final : public TransferTarget {
public:
    PluginTarget(std::unique_ptr<erlang::Channel> channel, std::function<void()> interrupt)
        : broker_(std::move(channel), std::move(interrupt)) {}

    const NodeIdentity& identity() const override { return broker_.identity(); }
    Broker* plugin() override { return &broker_; }

    // Reads a checkpoint of the broker's metadata, which is held entirely in memory.
    DefinitionSet read_definitions(const DefinitionScope& scope, const DefinitionSet& backup,
                                   const std::vector<QueueMove>& queues) override;
    DefinitionRules definition_rules() override;
    std::vector<Refusal> declare(const std::vector<erlang::Term>& declarations) override;
    std::vector<std::optional<Occupancy>> look_at_queues(
        const std::vector<QueueName>& queues) override;
    void keep_queues(const std::vector<QueueName>& queues) override;
    void withdraw_queue(const QueueName& queue) override;
    std::unique_ptr<QueueDelivery> begin_delivery(const std::string& transfer,
                                                  const QueueName& queue, std::uint64_t position,
                                                  DeliveryCallbacks callbacks) override;
    void poll() override { broker_.poll(); }
    void on_wait(std::function<void()> chore) override { broker_.on_wait(std::move(chore)); }

private:
    Broker broker_;
};

}  // namespace hot_backup
