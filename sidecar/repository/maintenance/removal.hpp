// Removal: deletes backups, and frees what no other backup needs, also inside packs that stay.
//
//     Removal removal(repository, lock);
//     deleted = removal.delete_manifests(ids);
//     collected = removal.finish();
//
// An interrupted deletion may leave such bytes in a pack. A later deletion that concerns the pack
// frees them.
#pragma once

#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/pins.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// Which pins keep a backup. Retention honors all. An explicit deletion yields only to a restore,
// since other readers lose nothing but the backup that the operator wants to delete.
enum class HonoredPins { all, of_restores, none };

// From a current listing.
std::vector<LivePin> honored_pins(const Repository& repository, HonoredPins honored);

// Error failed: it is a part of a cluster backup that exists.
void throw_if_cluster_part(const Repository& repository, const std::string& backup_id);

class Removal {
public:
    // Both outlive it.
    Removal(const Repository& repository, const Lock& lock, HonoredPins honored = HonoredPins::all);

    // Deletes the manifests of backups, readable or not; of a cluster backup also those of its
    // parts here, in doubt or not. Returns their IDs: a backup with a reason_to_keep()
    // stays. Error not_found: there is no such backup; failed: it is a part of a cluster
    // backup that exists. `before_each` may throw to end it. A backup that the storage
    // refuses to delete does not stop the others: its error is thrown after their space is freed.
    std::vector<std::string> delete_manifests(
        const std::vector<std::string>& backup_ids,
        const std::function<void()>& before_each = [] {});
    // As collect_garbage(). `bytes` counts what was given back of packs that stay, too.
    GcResult finish();

private:
    std::vector<std::string> manifests_of(const std::string& backup_id);
    void remove_manifests(const std::string& backup_id, const std::vector<std::string>& manifests);

    const Repository& repository_;
    const Lock& lock_;
    HonoredPins honored_;
    std::optional<PartsByCluster> parts_;
    std::string highest_deleted_;  // if no backup with a higher ID is left
    // Of each pack, the most that a deleted backup needed.
    std::map<std::string, std::uint64_t> used_;
};

// Why a backup may not be deleted, as an Error kept: it is protected, under object lock, or pinned.
std::optional<Error> reason_to_keep(const Repository& repository, std::string_view backup_id,
                                    const std::vector<LivePin>& pins);
// Deletes one backup, by a Removal. Throws reason_to_keep().
GcResult delete_backup(const Repository& repository, const Lock& lock, std::string_view backup_id,
                       HonoredPins honored = HonoredPins::of_restores);
// Removes the parts in doubt of a cluster backup that is known to have failed. Error failed: its
// manifest is here, so it has not.
GcResult discard_doubtful(const Repository& repository, const Lock& lock,
                          std::string_view cluster_id);

// What no other backup needs of the bytes of these manifests. Where there are no holes, a Removal
// gives a part of that back only later. Needs no lock.
std::uint64_t bytes_freed_without(const Repository& repository,
                                  const std::set<std::string>& manifests);

}  // namespace hot_backup
