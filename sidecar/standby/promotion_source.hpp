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
};

struct PromotionSource {
    std::string backup;                    // empty only with `as_is`: it is not available
    std::vector<Repository> repositories;  // that have it
    SourceChoice choice;
    std::vector<std::string> problems;   // newer backups may exist
    bool is_fallback = false;            // to the local copy, as the first problem says
    std::optional<Repository> followed;  // if it is reachable
    std::unique_ptr<BackupPin> pin;
};

// Except in a dry run, it fetches the backup into `copy` if it can. Error not_found: there is none.
PromotionSource choose_promotion_source(const PromotionRequest& request, const StandbyState& state,
                                        LocalCopy& copy);

}  // namespace hot_backup
