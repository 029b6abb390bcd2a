#include "sidecar/repository/maintenance/bootable.hpp"

#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/lineage/timeline.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The newest bootable backup of the same data as the given one. Empty if there is none.
std::string newest_bootable(const Repository& repository, const std::string& backup_id) {
    const auto origins = read_origins(repository).readable;
    const auto own = std::ranges::find(origins, backup_id, &BackupOrigin::id);
    std::string newest;
    for (const auto& origin : origins) {
        if (own != origins.end() && is_in_history_of(origin, *own) && origin.bootable) {
            newest = origin.id;
        }
    }
    return newest;
}

}  // namespace

void require_bootable(const Repository& repository, const std::string& backup_id,
                      const Summary& summary) {
    if (!summary.not_bootable) {
        return;
    }
    const auto other = newest_bootable(repository, backup_id);
    throw Error(ErrorCode::failed,
                "backup " + backup_id + " is not bootable: " + *summary.not_bootable,
                "Restore its queues into a running node with `restore " + backup_id +
                    " --into NODE --all`; `messages` and `verify` work without --boot." +
                    (other.empty() ? "" : " The node's newest bootable backup is " + other + "."));
}

std::optional<std::string> advise_on_definitions(const Repository& repository,
                                                 const std::string& backup_id) {
    const auto other = newest_bootable(repository, backup_id);
    if (other.empty()) {
        return std::nullopt;
    }
    return "backup " + backup_id + " has no users, policies or bindings. To get those of backup " +
           other + ", first run `rabbitmq-hot-backup restore " + other +
           " --everything --definitions-only` with the same --into and --repository";
}

}  // namespace hot_backup
