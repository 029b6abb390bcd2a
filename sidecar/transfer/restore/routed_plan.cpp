#include "sidecar/transfer/restore/routed_plan.hpp"

#include "sidecar/transfer/restore/eviction.hpp"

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
    const auto& [from, to] = source.source_queue();
    // AMQP does not list definitions, so those of the backup are assumed.
    auto live = target.plugin() != nullptr
                    ? target.read_definitions({{to.vhost}}, {}, {})
                    : read_definitions(backup, rabbitmq_version, {{from.vhost}, false, to.vhost});
    TransferPlan plan;
    for (const auto& [name, share] : source.destinations()) {
        plan.queues.push_back({.move = {name, name},
                               .type = share.type,
                               .there = target.look_at_queues({name}).at(0)});
        // Definitions omit non-durable queues, and the backup omits newer ones.
        live.try_emplace(queue_key(name), Definition{{{"type", queue_type_name(share.type)}}, {}});
    }
    plan_limits(plan, live, live, target);
    plan.definitions = std::make_shared<const DefinitionSet>(std::move(live));
    return plan;
}

TransferPlan plan_existing_queue(const QueueMove& move, QueueType type, TransferTarget& target) {
    TransferPlan plan;
    plan.queues.push_back({.move = move,
                           .type = type,
                           .may_be_quorum = true,
                           .there = target.look_at_queues({move.to}).at(0)});
    if (!plan.queues.front().there) {
        throw Error(
            ErrorCode::failed,
            describe(move.to) + " does not exist, and no backup has a durable definition for it",
            "Its messages can be restored. Declare the queue, and run the command again.");
    }
    auto live = target.read_definitions({{move.to.vhost}}, {}, {});
    live.try_emplace(queue_key(move.to), Definition{{{"type", queue_type_name(type)}}, {}});
    plan_limits(plan, live, live, target);
    return plan;
}

}  // namespace hot_backup
