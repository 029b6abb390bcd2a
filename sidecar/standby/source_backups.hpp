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
    // The ID of its cluster backup for a part, otherwise its own.
    const std::string& whole_of(const std::string& manifest_id);
    const std::optional<BackupOrigin>& origin(const std::string& id);

    const Repository& repository_;
    std::map<std::string, std::optional<BackupOrigin>> origins_;  // none: it cannot be followed
    std::map<std::string, std::string> wholes_;
};

// Whether the backup has newer data than the last one that was applied.
bool is_after_applied(const BackupOrigin& backup, const StandbyState& state);

}  // namespace hot_backup
