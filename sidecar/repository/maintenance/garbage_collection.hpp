// Garbage collection: removes packs that no manifest names, and what interrupted writers left.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

struct GcResult {
    std::uint64_t packs = 0;   // removed
    std::uint64_t bytes = 0;   // the space that they took
    std::uint64_t kept = 0;    // only because a manifest that cannot be read may name them
    std::string last_id = {};  // the highest of a backup, a part or a pack that is left
    // What it saw, oldest first: a backup need not list ten thousand names again.
    std::vector<std::string> manifests = {};
    std::vector<std::string> once_damaged = {};  // as AnnotationIndex has them
};

// Removes what unfinished backups left: temporary files, and packs and marks of no backup.
// Parts in doubt stay, and what others of the lock's group write. Error locked:
// the lock was lost, and what is left stays.
GcResult collect_garbage(const Repository& repository, const Lock& lock);

}  // namespace hot_backup
