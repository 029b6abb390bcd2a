// Source choice: which backup a standby follows, along the timelines of its source. A pure
// function.
//
// As for `latest`, a timeline succeeds another if an administrator has confirmed that, or if it
// began after the other's last backup. The second kind is provisional: a staging restore looks the
// same until the primary's next backup.
#pragma once

#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/standby/standby_state.hpp"

namespace hot_backup {

struct SourceChoice {
    std::optional<BackupOrigin> newest;       // of the standby's source
    std::vector<FollowedTimeline> timelines;  // the state's, once `newest` is applied
    // The newest later backup that has the source's name but other data.
    std::optional<BackupOrigin> successor;
    // The newest later backup of a clone, which has the source's data but is not followed.
    std::optional<BackupOrigin> clone;
    // The first of the later backups that are skipped because of absent parts.
    std::optional<BackupOrigin> incomplete;
    std::vector<std::string> damaged;  // later ones whose manifests cannot be read

    // Notices about sources that are followed provisionally, and backups that are skipped.
    std::vector<std::string> notices() const;
};

// Chooses among the backups taken at or before `until`. Ignores backups of other brokers. One
// with absent parts is chosen only if none is complete.
SourceChoice choose_source_backup(std::vector<BackupOrigin> backups, const StandbyState& state,
                                  std::optional<Timestamp> until);

// Whether no backup that was written before this one can change the choice.
bool settles_source_choice(const BackupOrigin& backup, const StandbyState& state);

// Whether the backup has newer data than the last one that was applied.
bool is_after_applied(const BackupOrigin& backup, const StandbyState& state);

}  // namespace hot_backup
