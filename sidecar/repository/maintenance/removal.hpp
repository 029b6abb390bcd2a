// Removal: deletes backups and frees unreferenced data, including ranges in packs that are kept.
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

// Returns the pins to honor, from a fresh listing.
std::vector<LivePin> honored_pins(const Repository& repository, HonoredPins honored);

// Error failed: it is a part of a cluster backup that exists.
void throw_if_cluster_part(const Repository& repository, const std::string& backup_id);

class Removal {
public:
    // Both outlive it.
    Removal(const Repository& repository, const Lock& lock, HonoredPins honored = HonoredPins::all);

    // Deletes the manifests of backups, readable or not, including the local parts of a cluster
    // backup, in doubt or not. Returns the deleted IDs; a backup with a reason_to_keep() is kept.
    // Error not_found: no such backup; failed: it is a part of an existing cluster backup.
    // `before_each` may throw to cancel. If the storage refuses to delete a backup, the others are
    // still deleted, and the error is thrown after their space is freed.
    std::vector<std::string> delete_manifests(
        const std::vector<std::string>& backup_ids,
        const std::function<void()>& before_each = [] {});
    // Like collect_garbage(). `bytes` includes the space freed inside packs that are kept.
    GcResult finish(const TrimLimits& limits = {});

private:
    std::vector<std::string> manifests_of(const std::string& backup_id);
    // Those without a reason_to_keep().
    std::vector<std::string> deletable(std::vector<std::string> backup_ids,
                                       const std::vector<LivePin>& pins) const;
    void remove_manifests(std::span<const std::string> backup_ids);

    const Repository& repository_;
    const Lock& lock_;
    HonoredPins honored_;
    std::optional<PartsByCluster> parts_;
    std::map<std::string, std::vector<std::string>> manifests_;  // of the backups to delete
    std::string highest_deleted_;  // if no backup with a higher ID is left
    // By pack: the most bytes that any one deleted backup referenced.
    std::map<std::string, std::uint64_t> used_;
};

// Why a backup may not be deleted, as an Error kept: it is protected, under object lock, or pinned.
std::optional<Error> reason_to_keep(const Repository& repository, std::string_view backup_id,
                                    const std::vector<LivePin>& pins);
// Deletes one backup, by a Removal. Throws reason_to_keep().
GcResult delete_backup(const Repository& repository, const Lock& lock, std::string_view backup_id,
                       HonoredPins honored = HonoredPins::of_restores);
// Removes the parts in doubt of a cluster backup that is known to have failed. Error failed: its
// manifest exists, so it did not fail.
GcResult discard_doubtful(const Repository& repository, const Lock& lock,
                          std::string_view cluster_id);

// The bytes that only these manifests reference. Without hole punching, a Removal frees some of
// them only later. Needs no lock.
std::uint64_t bytes_freed_without(const Repository& repository,
                                  const std::set<std::string>& manifests);

}  // namespace hot_backup
