// Garbage collection: removes unreferenced packs and the leftovers of interrupted writers.
#pragma once

#include "sidecar/repository/maintenance/housekeeping.hpp"
#include "sidecar/repository/maintenance/trim_limits.hpp"
#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct GcResult {
    std::uint64_t packs = 0;   // removed
    std::uint64_t bytes = 0;   // the space that they took
    std::uint64_t kept = 0;    // packs kept only because an unreadable manifest may need them
    std::string last_id = {};  // highest ID of any backup, part, kept pack or deleted backup
    // The manifests found, oldest first, so that a backup need not list thousands of names again.
    std::vector<std::string> manifests = {};
    Housekeeping housekeeping = {};  // what could not be removed or shrunk
};

// Removes temporary files and orphaned packs and annotations. Keeps parts in doubt and the files of
// other writers in the lock's group. `released`: as for PackEditor::free_unused(). Stops with Error
// locked if the lock was lost, or Error failed if the storage contradicts its own listing.
GcResult collect_garbage(const Repository& repository, const Lock& lock,
                         const std::map<std::string, std::uint64_t>& released = {},
                         const TrimLimits& limits = {});

// Converts the damage marks of older versions, as adopt_old_findings(), and removes them.
void retire_old_findings(const Repository& repository, const std::vector<std::string>& backup_ids,
                         Housekeeping& housekeeping);

}  // namespace hot_backup
