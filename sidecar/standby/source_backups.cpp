#include "sidecar/standby/source_backups.hpp"

#include "sidecar/repository/lineage/absent_parts.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A standby needs every part, so all of them belong in the copies that it reads. Not cached,
// because they arrive one by one.
std::vector<std::string> awaited_parts(const std::vector<Repository>& repositories,
                                       const BackupOrigin& backup) {
    if (backup.parts_not_here.empty() || !backup.is_cluster_copy_in(repositories.front())) {
        return {};
    }
    std::vector<std::string> nodes;
    std::ranges::set_difference(backup.parts_not_here, listed_parts(repositories, backup),
                                std::back_inserter(nodes));
    return nodes;
}

}  // namespace

SourceChoice SourceBackups::choose(const StandbyState& state, std::optional<Timestamp> until) {
    std::map<std::string, bool> is_cluster;
    for (auto& id : repository_.list_manifests()) {
        is_cluster.emplace(std::move(id), false);
    }
    for (auto& id : repository_.clusters()) {
        is_cluster.insert_or_assign(std::move(id), true);
    }
    std::erase_if(origins_, [&](const auto& known) { return !is_cluster.contains(known.first); });
    std::erase_if(wholes_, [&](const auto& known) { return !is_cluster.contains(known.first); });
    std::vector<std::string> damaged;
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
            damaged.push_back(id);
        }
        if (backup) {
            backup->absent_parts = awaited_parts(repositories_, *backup);
            found.push_back(*backup);
            if ((!until || backup->instant <= *until) && settles_source_choice(*backup, state)) {
                break;
            }
        }
    }
    auto choice = choose_source_backup(std::move(found), state, until);
    std::erase_if(damaged, [&](const auto& id) { return choice.newest && id < choice.newest->id; });
    choice.damaged = std::move(damaged);
    return choice;
}

const std::string& SourceBackups::whole_of(const std::string& manifest_id) {
    if (const auto known = wholes_.find(manifest_id); known != wholes_.end()) {
        return known->second;
    }
    return wholes_.emplace(manifest_id, repository_.cluster_of(manifest_id).value_or(manifest_id))
        .first->second;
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
