#include "sidecar/transfer/restore/routed_plan.hpp"

namespace hot_backup {

QueueMove choose_queue_to_route(Snapshot& backup, const TransferRequest& request) {
    const auto queues = choose_queues(backup, request.selection).queues;
    if (queues.size() != 1) {
        throw Error(ErrorCode::usage,
                    "--via-exchange and --to-origin apply to one queue, but " +
                        std::to_string(queues.size()) + " were selected",
                    "Name one with --queue. Several queues may hold copies of the same message.");
    }
    const auto& queue = queues.front();
    return {queue, {request.to_vhost.value_or(queue.vhost), queue.name}};
}

TransferPlan plan_destinations(const RoutedSource& source, Snapshot& backup,
                               const std::string& rabbitmq_version, TransferTarget& target) {
    // AMQP does not show a queue's limits, so those of the backup are assumed.
    const bool over_amqp = target.plugin() == nullptr;
    const auto& [from, to] = source.source_queue();
    const auto known = read_definitions(backup, rabbitmq_version, {{from.vhost}, false, to.vhost});
    const auto definitions = over_amqp ? known : target.read_definitions({{to.vhost}}, known, {});
    const QueuePolicies policies(definitions);
    TransferPlan plan;
    for (const auto& [name, share] : source.destinations()) {
        PlannedQueue queue{.move = {name, name},
                           .type = share.type,
                           .there = target.look_at_queues({name}).at(0),
                           .limits_assumed = over_amqp};
        if (const auto found = definitions.find(queue_key(name)); found != definitions.end()) {
            queue.settings = policies.settings_of(name, found->second);
        }
        if (queue.there && !over_amqp) {
            queue.settings.limits = queue.there->limits;
        }
        plan.queues.push_back(std::move(queue));
    }
    return plan;
}

}  // namespace hot_backup
