// Deletes backups, and gives back what nobody needs any more, also inside of packs that stay.
//
//     Removal removal(repository, lock);
//     for (id : ids) removal.withdraw(id);
//     swept = removal.finish();
//
// A deletion that is cut off may leave such bytes where they are. They go with the next bytes of
// their pack.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <map>
#include <string>
#include <vector>

namespace hot_backup {

class Removal {
public:
    // Both outlive it.
    Removal(const Repository& repository, const Lock& lock);

    // Takes the manifest of a backup away, readable or not: it is no backup any more. Of a cluster
    // backup also the manifests of its parts here, in doubt or not. False, and nothing is done,
    // when it is protected. Error not_found: there is no such backup; failed: it is a part of a
    // cluster backup that is there.
    bool withdraw(std::string_view backup_id);
    // As Repository::sweep(). `bytes` counts what was given back of packs that stay, too.
    Repository::Swept finish();

private:
    std::vector<std::string> manifests_of(const std::string& backup_id);
    void note_uses(const std::string& manifest_id);
    // Nothing: the file system refuses holes.
    std::optional<std::uint64_t> punch_holes() const;

    const Repository& repository_;
    const Lock& lock_;
    std::optional<PartsByCluster> parts_;
    std::map<std::string, std::uint64_t>
        used_;  // of each pack, the most that a withdrawn one needed
};

}  // namespace hot_backup
