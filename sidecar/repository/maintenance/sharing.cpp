#include "sidecar/repository/maintenance/sharing.hpp"

#include <algorithm>

namespace hot_backup {

bool is_ready_for_sharing(const Repository& repository) {
    const auto ids = repository.clusters();
    if (ids.empty()) {
        return false;
    }
    const auto cluster = repository.read_cluster(ids.back());
    return cluster.missing.empty() &&
           std::ranges::count_if(cluster.parts, [&](const ClusterPart& part) {
               return repository.has_part(part) &&
                      repository.read_manifest(part.backup).summary().shared_bytes;
           }) > 1;
}

}  // namespace hot_backup
