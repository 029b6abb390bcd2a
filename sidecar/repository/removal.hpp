// Deletes backups, and gives back what nobody needs any more, also inside of packs that stay.
//
//     Removal removal(repository, lock);
//     for (id : ids) removal.withdraw(id);   // the oldest first
//     swept = removal.finish();
//
// Who needs an extent is a run of consecutive backups of one node (earlier_backup.hpp). So what a
// deleted one needed is free when neither the backup before it nor the one after it needs it. (In a
// repository where a node has more than one history, when no other one does.) A
// deletion that is cut off may leave such bytes where they are; they go with their pack.
#pragma once

#include "sidecar/repository/needed_packs.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

class Removal {
public:
    // Both outlive it.
    Removal(const Repository& repository, const Lock& lock);

    // As Repository::withdraw().
    bool withdraw(std::string_view backup_id);
    // As Repository::sweep(). `bytes` counts what was given back of packs that stay, too.
    Repository::Swept finish();

private:
    // The stored bytes of extents, by pack and offset.
    using Extents = std::map<std::string, std::map<std::uint64_t, std::uint64_t>>;
    // Backups of one node of which no other one was in between.
    struct Run {
        std::string node;
        std::string first;
        std::string last;
        Extents extents;
    };

    Run examine(const std::string& manifest_id) const;
    void add(Run gone);
    void forget(const std::string& manifest_id, Extents& extents) const;
    bool has_whole_pack(const std::string& name) const;
    // Nothing: the file system refuses holes.
    std::optional<std::uint64_t> give_back(Run& run) const;

    const Repository& repository_;
    const Lock& lock_;
    NeededPacks before_;  // as it was before anything was deleted
    std::set<std::string> withdrawn_;
    std::vector<Run> runs_;
};

}  // namespace hot_backup
