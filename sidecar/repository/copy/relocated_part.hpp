// Relocated part: the copy of a part that names what other members have copied to the destination,
// instead of its own equal extents. It gets its own file lists and manifest.
// docs/internals/format.md, "Copies".
#pragma once

#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/write/extent_index.hpp"
#include "sidecar/repository/write/file_list_writer.hpp"

namespace hot_backup {

// The manifests of a repository, by node.
using ManifestsByNode = std::map<std::string, std::set<std::string>>;

// Records the damage of these packs in the target, and repairs what it can. Returns whether it has
// repaired anything.
using RepairPacks = std::function<bool(const std::set<std::string>& packs)>;

class RelocatedPart {
public:
    // Reads the source. Throws like ManifestReader.
    RelocatedPart(ManifestReader original, const ClusterPart& part);

    // Returns whether any extent has moved. The caller holds the lock of `target`.
    bool relocate(const Repository& target, const ManifestsByNode& known,
                  const ClusterManifest& cluster, const RepairPacks& repair);

    // What it still needs from the source.
    const PiecesByPack& pieces() const noexcept { return pieces_; }

    // Writes the file lists, and returns the manifest, which is not committed.
    std::unique_ptr<NewFile> stage(const Repository& target);

private:
    std::string id_;
    Summary summary_;
    std::string oldest_pack_;
    FileSet files_;
    std::optional<ParentFiles> parent_;
    PiecesByPack pieces_;
};

// Whether it is a relocated part that needs a missing or corrupt pack. It is then copied again,
// since the source cannot repair its file lists.
bool is_broken_relocation(const Repository& target, const std::string& manifest_id);

// Finds the extents of other members' packs in the source's newest backup, by their content.
ExtentIndex index_newest_backup(const Repository& source);

}  // namespace hot_backup
