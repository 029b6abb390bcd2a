#include "sidecar/transfer/target/plugin_target.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/transfer/target/delivery.hpp"

#include <chrono>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

constexpr auto withdrawing_time = 30s;
constexpr auto rules_time = 30s;

}  // namespace

DefinitionSet PluginTarget::read_definitions(const DefinitionScope& scope, const DefinitionSet&,
                                             const std::vector<QueueMove>&) {
    BrokerSnapshot stored(broker_);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    return hot_backup::read_definitions(snapshot, broker_.identity().rabbitmq_version, scope);
}

DefinitionRules PluginTarget::definition_rules() {
    const auto result = broker_.call("definition_rules", make_map({}), rules_time);
    const MapFields fields("answer to definition_rules", result);
    const auto names = [&](std::string_view key) {
        const auto all = fields.texts(key);
        return std::set<std::string>(all.begin(), all.end());
    };
    const auto version = RabbitmqVersion::of(broker_.identity().rabbitmq_version);
    return {"RabbitMQ " + broker_.identity().rabbitmq_version,
            names("policy_keys"),
            names("refused_arguments"),
            names("exchange_types"),
            names("quorum_arguments"),
            false,
            version >= RabbitmqVersion{3, 12, 0},
            version};
}

std::vector<Refusal> PluginTarget::declare(const std::vector<erlang::Term>& declarations) {
    return hot_backup::declare(broker_, declarations);
}

std::vector<std::optional<Occupancy>> PluginTarget::look_at_queues(
    const std::vector<QueueName>& queues) {
    return hot_backup::look_at_queues(broker_, queues);
}

void PluginTarget::keep_queues(const std::vector<QueueName>& queues) {
    hot_backup::keep_queues(broker_, queues);
}

void PluginTarget::withdraw_queue(const QueueName& queue) {
    broker_.call(
        "withdraw_queue",
        make_map({{"vhost", erlang::binary(queue.vhost)}, {"queue", erlang::binary(queue.name)}}),
        withdrawing_time);
}

std::unique_ptr<QueueDelivery> PluginTarget::begin_delivery(const std::string& transfer,
                                                            const QueueName& queue,
                                                            std::uint64_t position,
                                                            DeliveryCallbacks callbacks) {
    return std::make_unique<Delivery>(broker_, transfer, queue, position, std::move(callbacks));
}

}  // namespace hot_backup
