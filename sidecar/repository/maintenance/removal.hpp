// Deletes backups, and gives back what nobody needs any more, also inside of packs that stay.
//
//     Removal removal(repository, lock);
//     gone = removal.delete_manifests(ids);
//     swept = removal.finish();
//
// A deletion that is cut off may leave such bytes where they are. They go with the next bytes of
// their pack.
#pragma once

#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

class Removal {
public:
    // Both outlive it.
    Removal(const Repository& repository, const Lock& lock);

    // Takes the manifests of backups away, readable or not: they are no backups any more. Of a
    // cluster backup also the manifests of its parts here, in doubt or not. Returns their IDs; one
    // that is protected stays. Error not_found: there is no such backup; failed: it is a part of a
    // cluster backup that is there. `before_each` may throw to end it.
    std::vector<std::string> delete_manifests(
        const std::vector<std::string>& backup_ids,
        const std::function<void()>& before_each = [] {});
    // As collect_garbage(). `bytes` counts what was given back of packs that stay, too.
    GcResult finish();

private:
    std::vector<std::string> manifests_of(const std::string& backup_id);
    void remove_manifests(const std::string& backup_id, const std::vector<std::string>& manifests);
    // Nothing: the file system refuses holes.
    std::optional<std::uint64_t> free_unused_ranges(
        const std::vector<std::string>& manifests) const;

    const Repository& repository_;
    const Lock& lock_;
    std::optional<PartsByCluster> parts_;
    // Of each pack, the most that a deleted backup needed.
    std::map<std::string, std::uint64_t> used_;
};

// Deletes one backup, by a Removal. Error kept: it is protected.
GcResult delete_backup(const Repository& repository, const Lock& lock, std::string_view backup_id);
// Removes the parts in doubt of a cluster backup that is known to have failed. Error failed: its
// manifest is here, so it has not.
GcResult discard_doubtful(const Repository& repository, const Lock& lock,
                          std::string_view cluster_id);

// What no other backup needs of the bytes of these manifests. Where there are no holes, a Removal
// gives a part of that back only later. Needs no lock.
std::uint64_t bytes_freed_without(const Repository& repository,
                                  const std::set<std::string>& manifests);

}  // namespace hot_backup
