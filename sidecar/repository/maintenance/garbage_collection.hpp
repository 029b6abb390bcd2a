// Garbage collection: removes packs that no manifest names, and what interrupted writers left.
#pragma once

#include "sidecar/repository/maintenance/housekeeping.hpp"
#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct GcResult {
    std::uint64_t packs = 0;   // removed
    std::uint64_t bytes = 0;   // the space that they took
    std::uint64_t kept = 0;    // only because a manifest that cannot be read may name them
    std::string last_id = {};  // the highest of a backup, a part, a kept pack, or a deleted backup
    // What it saw, oldest first: a backup need not list ten thousand names again.
    std::vector<std::string> manifests = {};
    Housekeeping housekeeping = {};  // what could not be removed or shrunk
};

// Removes temporary files, and packs and annotations of no backup. Parts in doubt stay, and what
// others of the lock's group write. `released`: as for PackEditor::free_unused(). Error locked: the
// lock was lost; failed: the storage contradicts its own listing. What is left stays then.
GcResult collect_garbage(const Repository& repository, const Lock& lock,
                         const std::map<std::string, std::uint64_t>& released = {});

// Converts the damage marks of older versions, as adopt_old_findings(), and removes them.
void retire_old_findings(const Repository& repository, const std::vector<std::string>& backup_ids,
                         Housekeeping& housekeeping);

}  // namespace hot_backup
