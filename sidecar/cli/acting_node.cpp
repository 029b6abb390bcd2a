#include "sidecar/cli/acting_node.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {

NodeState acting_node(const Repository& repository, const std::vector<BackupOrigin>& origins,
                      const std::optional<NodeState>& from_plugin) {
    if (from_plugin) {
        return *from_plugin;
    }
    const auto has_backups = [&](const NodeState& node) {
        return std::ranges::any_of(origins, [&](const BackupOrigin& origin) {
            return origin.is_of(node.node) ||
                   (!node.data.id.empty() && origin.identity == node.data.id);
        });
    };
    const NodeArguments local;
    try {
        if (const auto access = local_node_access(local.credentials, local.name)) {
            const Broker broker = connect_to_plugin(*access);
            auto node = broker.identity().state.value_or(NodeState{.node = broker.identity().node});
            if (has_backups(node) ||
                is_same_location(choose_repository(local.credentials, local.name).path,
                                 repository.directory().string())) {
                return node;
            }
        }
    } catch (const Error&) {
        throw_if_interrupted();  // otherwise it is down, or this user may not connect to it
    }
    const NodeState stopped{.node = local.name};
    return has_backups(stopped) ? stopped : NodeState();
}

}  // namespace hot_backup
