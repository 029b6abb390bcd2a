#include "sidecar/transfer/definitions/version_changes.hpp"

#include "sidecar/base/rabbitmq_version.hpp"

#include <array>

namespace hot_backup {
namespace {

struct Rule {
    RabbitmqVersion since;  // of the target, when the backup is of an earlier one
    bool (*concerns)(const QueueDefinition& queue);
    const char* what;  // behind the name and version of the target's RabbitMQ
};

bool is_mirrored(const QueueDefinition& queue) {
    return queue.is_mirrored();
}

bool lacks_delivery_limit(const QueueDefinition& queue) {
    return queue.type == QueueType::quorum &&
           !part_of(queue.text, "arguments").contains("x-delivery-limit") &&
           !queue.policy().contains("delivery-limit");
}

constexpr std::array change_rules{
    Rule{{4, 0, 0},
         is_mirrored,
         " has no mirrored queues: a mirrored queue becomes a classic queue without replicas. To "
         "keep replicas, first declare a quorum queue with the same name, or use --queue-type "
         "quorum."},
    Rule{{4, 0, 0},
         lacks_delivery_limit,
         " drops or dead-letters a quorum queue's message after 20 failed deliveries; the backup "
         "had no limit. To change that, set a policy with another delivery-limit, or -1 "
         "for none."},
};

}  // namespace

std::vector<QueueNotice> find_version_changes(const QueueDefinitions& queues,
                                              const std::string& backup_version,
                                              const std::string& target_version) {
    std::vector<QueueNotice> changes;
    for (const auto& rule : change_rules) {
        if (RabbitmqVersion::of(backup_version) >= rule.since ||
            RabbitmqVersion::of(target_version) < rule.since) {
            continue;
        }
        QueueNotice change{"RabbitMQ " + target_version + rule.what, {}};
        for (const auto& [name, queue] : queues) {
            if (rule.concerns(queue)) {
                change.queues.push_back(name);
            }
        }
        if (!change.queues.empty()) {
            changes.push_back(std::move(change));
        }
    }
    return changes;
}

}  // namespace hot_backup
