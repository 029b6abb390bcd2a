// Promotion source: chooses the backup of a promotion, in the repository or else in the local copy.
#pragma once

#include "sidecar/repository/pins.hpp"
#include "sidecar/standby/local_copy.hpp"
#include "sidecar/standby/source_backups.hpp"

namespace hot_backup {

struct PromotionRequest {
    bool as_is = false;
    bool dry_run = false;
    std::optional<Timestamp> until = {};
    std::function<std::vector<Repository>()> open_sources = {};
    bool keep_deadlines = true;
};

struct PromotionSource {
    std::string backup;                    // empty only with `as_is`: it is not available
    std::vector<Repository> repositories;  // those that contain the backup
    SourceChoice choice;
    std::vector<std::string> problems;   // newer backups may exist
    bool is_fallback = false;            // the local copy is used; see the first problem
    std::optional<Repository> followed;  // if it is reachable
    std::unique_ptr<BackupPin> pin;
};

// Tries to fetch the backup into `copy`, except in a dry run. Error not_found: no backup exists.
PromotionSource choose_promotion_source(const PromotionRequest& request, const StandbyState& state,
                                        LocalCopy& copy);

}  // namespace hot_backup
