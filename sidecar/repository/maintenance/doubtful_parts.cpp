#include "sidecar/repository/maintenance/doubtful_parts.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/removal.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// Whether the cluster backup has the nodes and the data of these parts.
bool covers_parts(const ClusterManifest& cluster, const std::vector<Summary>& parts) {
    return std::ranges::all_of(parts, [&](const Summary& part) {
        return std::ranges::contains(cluster.parts, part.node, &ClusterPart::node) &&
               part.identity.timeline == cluster.summary.identity.timeline &&
               (part.identity.id.empty() || part.identity.id == cluster.summary.identity.id);
    });
}

// Whether all nodes wrote to this repository in the first complete backup among `ids` that covers
// the parts. False if there is no such backup, or it is out of scope.
bool nearest_is_shared(const Repository& repository, const auto& ids,
                       const std::vector<Summary>& parts, const BackupFilter& in_scope) {
    for (const std::string& id : ids) {
        const auto cluster = repository.read_cluster(id);
        if (cluster.missing.empty() && covers_parts(cluster, parts) &&
            !was_found_damaged(repository, id)) {
            return (!in_scope || in_scope(id)) &&
                   std::ranges::all_of(cluster.parts, [&](const ClusterPart& part) {
                       return part.repository == repository.id() && repository.has_part(part);
                   });
        }
    }
    return false;
}

bool was_written_to_shared(const Repository& repository, const std::vector<std::string>& clusters,
                           const std::string& cluster_id, const std::vector<std::string>& part_ids,
                           const BackupFilter& in_scope) {
    std::vector<Summary> parts;
    for (const std::string& id : part_ids) {
        parts.push_back(repository.read_manifest(id).summary());
    }
    const auto next = std::ranges::upper_bound(clusters, cluster_id);
    // The earlier backup reveals a coordinator with its own repository that has left since.
    const std::ranges::subrange earlier(std::make_reverse_iterator(next), clusters.rend());
    return nearest_is_shared(repository, std::ranges::subrange(next, clusters.end()), parts,
                             in_scope) &&
           nearest_is_shared(repository, earlier, parts, in_scope);
}

}  // namespace

PartsByCluster parts_in_doubt(const Repository& repository) {
    auto parts = repository.parts_by_cluster();
    std::erase_if(parts, [&](const auto& entry) { return repository.has_cluster(entry.first); });
    return parts;
}

std::vector<std::string> failed_cluster_backups(const Repository& repository,
                                                const BackupFilter& in_scope) {
    const auto clusters = repository.clusters();
    if (clusters.empty()) {
        return {};
    }
    const auto doubtful = parts_in_doubt(repository);
    const auto pins = doubtful.empty() ? std::vector<LivePin>() : live_pins(repository);
    const auto is_kept = [&](const std::string& id) {
        return reason_to_keep(repository, id, pins).has_value();
    };
    std::vector<std::string> failed;
    for (const auto& [id, parts] : doubtful) {
        try {
            if (was_written_to_shared(repository, clusters, id, parts, in_scope) &&
                !repository.file_system().probe(repository.cluster_path(id)) && !is_kept(id) &&
                std::ranges::none_of(parts, is_kept)) {
                failed.push_back(id);
            }
        } catch (const Error& error) {
            // An unreadable manifest proves nothing.
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
        }
    }
    return failed;
}

}  // namespace hot_backup
