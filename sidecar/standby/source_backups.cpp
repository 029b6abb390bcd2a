#include "sidecar/standby/source_backups.hpp"

namespace hot_backup {

SourceBackups::Choice SourceBackups::choose(const StandbyState& state,
                                            std::optional<Timestamp> until) {
    std::map<std::string, bool> is_cluster;
    for (auto& id : repository_.list_manifests()) {
        is_cluster.emplace(std::move(id), false);
    }
    for (auto& id : repository_.clusters()) {
        is_cluster.insert_or_assign(std::move(id), true);
    }
    std::erase_if(origins_, [&](const auto& known) { return !is_cluster.contains(known.first); });
    Choice choice;
    for (auto entry = is_cluster.rbegin(); entry != is_cluster.rend(); ++entry) {
        std::optional<BackupOrigin> backup;
        try {
            backup = origin(entry->first, entry->second);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::damaged) {
                throw;
            }
            choice.damaged.push_back(entry->first);
        }
        if (!backup || (until && backup->instant > *until)) {
            continue;
        }
        const bool same_data = backup->identity == state.source;
        const bool same_name = backup->is_of(state.source_name);
        if (same_data && same_name) {
            choice.newest = backup;
            break;
        }
        if (!choice.successor && (same_name || (same_data && backup->of_cluster))) {
            choice.successor = backup;
        }
    }
    return choice;
}

const std::optional<BackupOrigin>& SourceBackups::origin(const std::string& id, bool of_cluster) {
    if (const auto known = origins_.find(id); known != origins_.end()) {
        return known->second;
    }
    std::optional<BackupOrigin> found;
    try {
        if (of_cluster || !repository_.cluster_of(id)) {
            found = read_origin(repository_, id);
        }
        // One that was made from a stopped node's files alone lacks the definitions.
        if (found && !found->bootable) {
            found.reset();
        }
    } catch (const Error& error) {
        // It was pruned meanwhile.
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
    }
    return origins_.emplace(id, std::move(found)).first->second;
}

}  // namespace hot_backup
