// Relocated manifest: the copy of a backup or part that names other packs than its original: their
// aliases, or the equal extents that other members have copied. It gets its own file lists.
// docs/internals/format.md, "Copies".
#pragma once

#include "sidecar/repository/copy/pack_alias.hpp"
#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/write/extent_index.hpp"
#include "sidecar/repository/write/file_list_writer.hpp"

namespace hot_backup {

// The manifests of a repository, by node.
using ManifestsByNode = std::map<std::string, std::set<std::string>>;

// Records the damage of these packs in the target, and repairs what it can. Returns whether it has
// repaired anything.
using RepairPacks = std::function<bool(const std::set<std::string>& packs)>;

// What identifies a manifest in any repository, whether it is relocated there or not.
PublishedManifest original_of(const Repository& repository, const ManifestReader& manifest);

// The caller holds the lock of the target.
class RelocatedManifest {
public:
    // Reads the source. Throws like ManifestReader.
    RelocatedManifest(const Repository& source, const std::string& id, const PackAliases& aliases);

    const std::string& node() const noexcept { return summary_.node; }

    // Lets its file lists extend those of an earlier manifest in the target.
    void build_upon(std::optional<ParentFiles> parent);
    // The same with the node's nearest one.
    void build_upon_nearest(const Repository& target, const ManifestsByNode& known,
                            const RepairPacks& repair);
    // Names the equal extents of other members, and of the manifest that it builds upon, instead of
    // its own. Returns whether any extent has moved.
    bool share_extents(const Repository& target, const ManifestsByNode& known,
                       const ClusterManifest& cluster, const RepairPacks& repair);

    // What it still needs from the source, by the names in the target.
    const PiecesByPack& pieces() const noexcept { return pieces_; }

    // Writes the file lists, and returns the manifest, which is not committed.
    std::unique_ptr<NewFile> stage(const Repository& target);

private:
    // `move` may change the extent, and returns whether the source must provide it.
    void move_extents(const std::function<bool(Extent&)>& move);

    std::string id_;
    Summary summary_;
    std::string oldest_pack_;
    FileSet files_;
    std::optional<ParentFiles> parent_;
    PiecesByPack pieces_;
};

// Whether it is a relocated manifest that needs a missing or corrupt pack. It is then copied again,
// since the source cannot repair its file lists.
bool is_broken_relocation(const Repository& target, const std::string& manifest_id);

// Finds the extents of other members' packs in the source's newest backup, by their content.
ExtentIndex index_newest_backup(const Repository& source);

}  // namespace hot_backup
