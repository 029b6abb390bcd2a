// Repair: finds the corrupt extents of a pack, keeps its damage record accurate, and rewrites them
// from an intact copy where one exists.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <cstdint>
#include <functional>
#include <set>
#include <string>

namespace hot_backup {

using Poll = std::function<void()>;  // called regularly; may throw to cancel

// Reads every extent that a manifest names in the pack, then writes or removes its damage record.
// Needs no lock.
void check_pack(const Repository& repository, const std::string& pack, const Poll& poll);

// The backups, of nodes and of clusters, that need an extent that is recorded as corrupt, whatever
// their last verification said.
std::set<std::string> backups_with_recorded_damage(const Repository& repository);

struct RepairResult {
    std::uint64_t repaired = 0;  // extents
    std::uint64_t left = 0;      // extents for which no intact copy was found
};

// Returns an extent's stored bytes, checked against its digest; nothing if unavailable.
using ExtentSupply = std::function<std::optional<std::string>(const Extent&)>;

// As check_pack(), and repairs what `supply` has. A pack that is missing is created again; one in
// cold storage is replaced if all of it is supplied. Throws like PackEditor::fill().
RepairResult repair_pack(const Repository& repository, const Lock& lock, const std::string& pack,
                         const ExtentSupply& supply, const Poll& poll);

// Supplies the extents that `parent` has in `pack` from the files of `fresh`, a later backup of the
// same node that does not use the pack. The repository outlives the result.
ExtentSupply supply_from_backup(const Repository& repository, const std::string& pack,
                                const std::string& parent, const std::string& fresh);

}  // namespace hot_backup
