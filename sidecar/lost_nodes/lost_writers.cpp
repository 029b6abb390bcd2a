#include "sidecar/lost_nodes/lost_writers.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

#include <algorithm>

namespace hot_backup::cluster_recovery {

void require_no_backups(const Repository& repository, const Nodes& lost, const Nodes& survivors,
                        Timestamp started) {
    const auto manifests = repository.list_manifests();
    for (const auto& node : lost) {
        std::vector<BackupOrigin> recent;
        visit_recent_backups(repository, manifests, node, [&](const BackupOrigin& origin) {
            recent.push_back(origin);
            return recent.size() < 2;
        });
        if (recent.empty()) {
            continue;
        }
        const auto& last = recent.front();
        const auto missing = last.missing_nodes();
        if (without(survivors, {missing.begin(), missing.end()}).empty() &&
            last.instant > started &&
            now() - last.instant <
                2 * (last.instant - recent.back().instant) + std::chrono::minutes(1)) {
            throw Error(ErrorCode::failed,
                        node + " is named as lost, but it created backup " + last.id + " at " +
                            moment_text(last.instant) + ", without reaching the survivors",
                        "Nothing was changed. This looks like a network partition: repair it, or "
                        "stop that node and add --assume-down " +
                            shell_word(node) + '.');
        }
    }
}

}  // namespace hot_backup::cluster_recovery
