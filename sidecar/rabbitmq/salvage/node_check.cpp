#include "sidecar/rabbitmq/salvage/node_check.hpp"

#include "sidecar/rabbitmq/salvage/classic_check.hpp"
#include "sidecar/rabbitmq/salvage/mnesia_check.hpp"
#include "sidecar/rabbitmq/salvage/queue_names.hpp"
#include "sidecar/rabbitmq/salvage/raft_check.hpp"
#include "sidecar/rabbitmq/salvage/stream_check.hpp"

#include <algorithm>
#include <tuple>

namespace hot_backup {

Findings check_node(RepairedDirectory& data, const std::string& node) {
    NodeCheck check{data, node, queue_names_in_metadata(data)};
    check_mnesia(check);
    check_raft_systems(check);
    check_classic_queues(check);
    check_streams(check);
    std::ranges::stable_sort(check.findings.damage, {}, [](const FileDamage& damage) {
        return std::tie(damage.path, damage.offset);
    });
    std::ranges::stable_sort(check.findings.queues, {}, &FoundQueue::name);
    return std::move(check.findings);
}

}  // namespace hot_backup
