#include "sidecar/standby/source_backups.hpp"

#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/backup_order.hpp"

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
    std::erase_if(wholes_, [&](const auto& known) { return !is_cluster.contains(known.first); });
    Choice choice;
    std::vector<BackupOrigin> found;
    std::set<std::string> seen;
    // The IDs of parts are in the order of writing, even if those of their cluster backups are not.
    for (auto entry = is_cluster.rbegin(); entry != is_cluster.rend(); ++entry) {
        const std::string& id = entry->second ? entry->first : whole_of(entry->first);
        if (!is_cluster.contains(id) || !seen.insert(id).second) {
            continue;
        }
        std::optional<BackupOrigin> backup;
        try {
            backup = origin(id);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::damaged) {
                throw;
            }
            choice.damaged.push_back(id);
        }
        if (!backup || (until && backup->instant > *until)) {
            continue;
        }
        const bool same_data = backup->identity == state.source;
        const bool same_name = backup->is_of(state.source_name);
        if (same_data && same_name) {
            found.push_back(*backup);
            if (!backup->offline) {
                break;
            }
        } else if (!choice.successor && (same_name || (same_data && backup->of_cluster))) {
            choice.successor = backup;
        }
    }
    if (!found.empty()) {
        sort_by_data(found);
        choice.newest = found.back();
    }
    return choice;
}

const std::string& SourceBackups::whole_of(const std::string& manifest_id) {
    if (const auto known = wholes_.find(manifest_id); known != wholes_.end()) {
        return known->second;
    }
    return wholes_.emplace(manifest_id, repository_.cluster_of(manifest_id).value_or(manifest_id))
        .first->second;
}

bool is_after_applied(const BackupOrigin& backup, const StandbyState& state) {
    if (state.backup.empty() || backup.id == state.backup) {
        return state.backup.empty();
    }
    if (backup.offline) {
        return backup.id > state.backup && backup.instant >= state.instant;
    }
    return backup.id > state.backup ||
           (backup.of_cluster && backup.sequence > sequence_at(time_of_backup(state.backup)));
}

const std::optional<BackupOrigin>& SourceBackups::origin(const std::string& id) {
    if (const auto known = origins_.find(id); known != origins_.end()) {
        return known->second;
    }
    std::optional<BackupOrigin> found;
    try {
        found = read_origin(repository_, id);
        // One that was made from a stopped node's files alone lacks the definitions.
        if (!found->bootable) {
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
