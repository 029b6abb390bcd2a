#include "sidecar/cli/transfer/needed_parts.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/rabbitmq/queue/queue_members.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Any node may hold retained and delayed messages.
bool needs_every_part(const BackupSet& backup, const RestoreRequest& request,
                      const TransferPlan& plan) {
    const auto& plugins = backup.with_metadata().summary.plugins;
    const bool has_mqtt = std::ranges::contains(plugins, "rabbitmq_mqtt", &PluginVersion::name);
    const bool wants_retained = request.scope.definitions.everything && !request.scope.delayed_only;
    const bool has_delayed = std::ranges::any_of(plan.delayed, [](const DelayedMessages& delayed) {
        return delayed.wanted && delayed.obstacle.empty() && delayed.messages != 0U;
    });
    const bool wants_delayed =
        request.non_empty != NonEmptyPolicy::only_missing && request.messages.is_all();
    return (has_mqtt && wants_retained) || (has_delayed && wants_delayed);
}

}  // namespace

bool has_parts_of_queue(const BackupSet& backup, BackupQueues& files, const QueueName& queue,
                        bool allow_minority) {
    if (!files.lacks_part(queue)) {
        return true;
    }
    const auto& definition = files.definitions().at(queue);
    return allow_minority && definition.type.is_replicated() &&
           !AbsentMembers(backup, definition.placement.members).are_all();
}

bool has_parts_for_boot(const BackupSet& backup) {
    const auto members = backup.nodes.size() + backup.unavailable.size() + backup.missing.size();
    return backup.unavailable.empty() || is_majority(backup.nodes.size(), members);
}

bool has_parts_for_restore(const BackupSet& backup, const RestoreRequest& request,
                           const RestoreEnvironment& environment) {
    if (request.definitions_only) {
        return true;
    }
    if (request.boot) {
        return backup.unavailable.empty();
    }
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    auto snapshot = files.metadata();
    const auto plan = plan_transfer(snapshot, backup.rabbitmq_version, *environment.connect(),
                                    request.full_scope());
    // A queue that lacks a part comes from an earlier backup by itself.
    return !needs_every_part(backup, request, plan) || backup.unavailable.empty();
}

}  // namespace hot_backup
