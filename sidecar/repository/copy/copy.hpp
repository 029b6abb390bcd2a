// Backup copy: copies backups from one repository to another. docs/internals/format.md, "Copies".
//
//     BackupCopy copy(source, target, lock);
//     for (id : ids) copy.add(id);   // oldest first, so that each pack is written once
//     copy.finish();
//
// Except for a RelocatedManifest, manifests are copied byte for byte, so packs keep their names and
// extents their offsets. A pack whose name another repository has used gets an alias. Ranges of a
// pack that no backup in the target needs are holes, which a later copy may fill. An interrupted
// copy resumes, unless another writer has garbage-collected the target since.
//
// The source is only read, and may change during the copy: the caller pins what it needs.
#pragma once

#include "sidecar/repository/copy/relocated_manifest.hpp"
#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/maintenance/housekeeping.hpp"
#include "sidecar/repository/maintenance/repair.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct CopyCallbacks {
    // Progress of the current backup, in stored bytes that the target lacks.
    std::function<void(std::uint64_t done, std::uint64_t total)> progress;
    // Called as often as `progress`; throws to cancel the copy.
    std::function<void()> interrupt;
};

// One backup cannot be copied; others are unaffected. Code damaged: it is corrupt; not_found: it
// was deleted meanwhile; failed: something in the target is in its way.
class NotCopied : public Error {
public:
    using Error::Error;
};

// Another backup in the target has its ID, or that of one of its parts.
class IdTaken : public NotCopied {
public:
    using NotCopied::NotCopied;
};

// Whether the target has every part of the backup that the source has. The target may have
// additional parts of a cluster backup.
bool has_copy(const Repository& source, const Repository& target, const std::string& backup_id);

// What happened to a backup after its creation is an annotation, which costs five requests.
enum class CopiedLog { whole, of_creation };

// Copies the backup's protection, tags and log. Call it before the backup is published, so that it
// is never visible without its protection.
void copy_annotations(const Repository& source, const Repository& target,
                      const std::string& backup_id, CopiedLog log);

class PackEditor;

class BackupCopy {
public:
    // The repositories and the lock must outlive it. `lock` is the target's lock.
    BackupCopy(const Repository& source, const Repository& target, const Lock& lock,
               CopyCallbacks callbacks = {});

    // Parts are then copied as they are, so that append_copy() can build on them.
    void forgo_relocation() noexcept { relocates_ = false; }

    // Repairs the packs of the target that have a damage record, as far as the source has their
    // bytes.
    void repair();
    // Like repair(), for the missing or truncated packs of a backup in the target.
    void repair_missing(const std::string& backup_id);
    // The damage that this object has repaired or failed to repair, by pack.
    const std::map<std::string, RepairResult>& repairs() const noexcept { return repairs_; }

    // Copies a node or cluster backup with its protection and log. Returns the bytes that the
    // target lacked. The backup is published on return, and no part of it earlier. Throws
    // NotCopied; any other error concerns the target or the connection to it.
    std::uint64_t add(const std::string& backup_id);

    // Removes unreferenced data, such as the packs of a backup that turned out to be damaged.
    void finish();
    // Describes the cleanup that failed in the target; complete after finish().
    std::optional<std::string> cleanup_warning() const { return housekeeping_.warning(); }

private:
    std::vector<std::string> choose_manifest(const std::string& manifest_id) const;
    std::vector<std::string> choose_parts(const std::string& cluster_id,
                                          const ClusterManifest& cluster) const;
    // What the manifests of one backup become in the target.
    struct Layout {
        std::map<std::string, RelocatedManifest> relocated;  // by ID
        PiecesByPack packs;
    };

    Layout lay_out(const std::vector<std::string>& manifests,
                   const std::optional<ClusterManifest>& cluster);
    std::optional<RelocatedManifest> relocate(const std::string& manifest_id,
                                              const ClusterManifest* shares_with);
    PiecesByPack read_pieces(ManifestReader& manifest) const;
    // Returns nothing if a pack has turned out to need another name, and so another layout.
    std::optional<std::uint64_t> copy_packs(const std::vector<std::string>& manifests,
                                            PiecesByPack packs, std::set<std::string>& renamed);
    void mark_what_is_there(const std::string& manifest_id, const std::string& node,
                            PiecesByPack& packs);
    bool repair_unrecorded(const std::set<std::string>& packs);
    void repair_from_source(const std::string& pack);
    void repair_revealed();
    // Clears `done` on pieces that the target references but does not have intact.
    void distrust_damaged(PiecesByPack& packs);
    void copy_pack(PackEditor& editor, const std::string& pack, std::vector<Piece> pieces,
                   const std::function<void(std::uint64_t)>& advance);
    void give_up() const noexcept;
    std::unique_ptr<NewFile> stage(const ManifestReader& manifest) const;
    // `cluster`: the manifest text, for a cluster backup.
    void publish(const std::string& backup_id, const std::vector<std::string>& manifests,
                 const std::optional<std::string>& cluster,
                 std::map<std::string, RelocatedManifest> relocated);
    // The name of a backup file that references this pack offset; empty if there is none.
    std::string file_at(const std::string& manifest_id, const std::string& pack,
                        std::uint64_t offset) const;

    const Repository& source_;
    const Repository& target_;
    const Lock& lock_;
    CopyCallbacks callbacks_;
    bool relocates_ = true;
    Housekeeping housekeeping_;
    std::map<std::string, RepairResult> repairs_;
    bool has_repaired_ = false;        // another pack, since repair_revealed()
    std::set<std::string> inspected_;  // packs checked by repair_missing()
    std::set<std::string> names_;      // of the target's packs, and aliases that are about to be
    ManifestsByNode known_;            // in the target
};

}  // namespace hot_backup
