// Source backups: finds the backup that a standby is to apply, at the cost of a listing.
#pragma once

#include "sidecar/repository/maintenance/lineage.hpp"
#include "sidecar/standby/standby_state.hpp"

#include <map>

namespace hot_backup {

class SourceBackups {
public:
    // `repository` outlives it.
    explicit SourceBackups(const Repository& repository) : repository_(repository) {}

    struct Choice {
        std::optional<BackupOrigin> newest;  // of the standby's source
        // The newest later one that has the source's name but other data, or is of a cluster with
        // the source's data but another name. Backups of other brokers are ignored.
        std::optional<BackupOrigin> successor;
        std::vector<std::string> damaged;  // later ones whose manifests cannot be read
    };
    // Among the backups whose instant is not after `until`.
    Choice choose(const StandbyState& state, std::optional<Timestamp> until);

private:
    const std::optional<BackupOrigin>& origin(const std::string& id, bool of_cluster);

    const Repository& repository_;
    std::map<std::string, std::optional<BackupOrigin>> origins_;  // none: it cannot be followed
};

}  // namespace hot_backup
