// Puts the right bytes back where a verification found damage.
//
// A backup that was found damaged is not built upon: the next one reads the whole node again. What
// the node still has as it was, is then in the repository twice, once well. The damaged place gets
// these bytes, and with it all backups that share it.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <functional>
#include <string>

namespace hot_backup {

struct DamagedBackup {
    std::string backup;   // of a node, or its part
    std::string checked;  // which has the findings: of a part the whole
};

// The last backup of the node that was found damaged, if its newest one may share bytes with that.
std::optional<DamagedBackup> find_damaged(const Repository& repository,
                                          const std::vector<std::string>& once_damaged,
                                          const std::string& newest, std::string_view node);

struct RepairResult {
    std::uint64_t repaired_extents = 0;  // extents
    std::uint64_t left = 0;              // that no good bytes were found for
};

// Goes through the files that the last verification named, and takes from `fresh`, a later backup
// of the same node that shares nothing with the damaged one. `poll` is called all the while.
// Throws Error when the repository cannot be written to; packs that were healed until then are.
RepairResult repair(const Repository& repository, const Lock& lock, const DamagedBackup& damaged,
                    const std::string& fresh, const std::function<void()>& poll);

}  // namespace hot_backup
