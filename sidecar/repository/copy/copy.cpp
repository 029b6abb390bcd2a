#include "sidecar/repository/copy/copy.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/source_pack.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/maintenance/pack_editor.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/repository/write/publication.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t sealed_buffer_size = std::uint64_t{1} << 20;

struct Sealed {
    std::uint64_t size = 0;
    std::string seal;
    bool operator==(const Sealed&) const = default;
};

// The size and seal of a sealed file, which suffice to compare two. Nothing if it is missing.
std::optional<Sealed> sealed_at(const Repository& repository, const Path& path) {
    const auto status = repository.file_system().status(path);
    if (!status) {
        return std::nullopt;
    }
    Sealed sealed{status->size, std::string(seal_size, '\0')};
    const auto file = repository.file_system().open(path);
    sealed.seal.resize(file->read_at(
        status->size - std::min(status->size, std::uint64_t{seal_size}), sealed.seal));
    return sealed;
}

bool has_damaged_manifest(const Repository& repository, const std::string& manifest_id) {
    try {
        if (repository.has_manifest(manifest_id)) {
            bypass_cache(repository.file_system(), repository.manifest_path(manifest_id));
            ChecksummedTextReader(repository.file_system(), repository.manifest_path(manifest_id))
                .digest();
        }
        return false;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
        return true;
    }
}

bool has_intact_part(const Repository& target, const ClusterPart& part) {
    return !has_damaged_manifest(target, part.backup) && target.has_part(part) &&
           !is_broken_relocation(target, part.backup);
}

// Runs `read`, which must only read the source, and converts its errors to NotCopied.
template <class Read>
auto from_source(Read&& read) {
    try {
        return read();
    } catch (const Error& error) {
        const bool gone = error.code() == ErrorCode::not_found;
        throw NotCopied(gone || is_damage(error) ? ErrorCode::damaged : ErrorCode::failed,
                        error.what(), error.hint());
    }
}

IdTaken taken(const std::string& id, const Repository& target) {
    return {ErrorCode::failed,
            "a different backup with the ID " + id + " is in " + target.directory().string(),
            "Another broker has made a backup in the same millisecond. Create a new backup, and "
            "copy that one."};
}

// Whether both have the same manifest, apart from relocations. Throws like ManifestReader.
bool has_same_original(const Repository& source, const Repository& target, const std::string& id) {
    return original_of(source, source.read_manifest(id)) ==
           original_of(target, target.read_manifest(id));
}

// Those that it needs or has made.
std::set<std::string> packs_of(const Repository& repository, const std::string& manifest_id) {
    auto manifest = repository.read_manifest(manifest_id);
    std::set<std::string> packs;
    for (const PackSize& pack : manifest.summary().packs) {
        packs.insert(pack.name);
    }
    for (const PackUse& use : manifest.uses()) {
        packs.insert(use.pack);
    }
    return packs;
}

void forget(std::vector<Piece>& pieces) {
    for (Piece& piece : pieces) {
        piece.done = false;
    }
}

// Marks the pieces that `other` also references.
void mark_named(ManifestReader& other, PiecesByPack& packs) {
    PackName name;
    std::vector<Piece>* pieces = nullptr;
    read_extents(other, [&](const Extent& extent) {
        if (!(extent.pack == name)) {
            name = extent.pack;
            const auto pack = packs.find(name);
            pieces = pack == packs.end() ? nullptr : &pack->second;
        }
        if (pieces != nullptr) {
            const auto piece = std::ranges::lower_bound(*pieces, extent.offset, {}, &Piece::offset);
            if (piece != pieces->end() && piece->offset == extent.offset &&
                piece->digest == extent.stored_digest()) {
                piece->done = true;
            }
        }
    });
}

}  // namespace

bool has_copy(const Repository& source, const Repository& target,
              const std::string& backup_id) try {
    if (!source.has_cluster(backup_id)) {
        const auto there = sealed_at(target, target.manifest_path(backup_id));
        if (!there || has_damaged_manifest(target, backup_id)) {
            return false;
        }
        return there == sealed_at(source, source.manifest_path(backup_id)) ||
               (has_same_original(source, target, backup_id) &&
                !is_broken_relocation(target, backup_id));
    }
    const auto there = sealed_at(target, target.cluster_path(backup_id));
    if (!there || there != sealed_at(source, source.cluster_path(backup_id))) {
        return false;
    }
    const auto parts = source.read_cluster(backup_id).parts;
    return std::ranges::all_of(parts, [&](const ClusterPart& part) {
        return !source.has_part(part) || has_intact_part(target, part);
    });
} catch (const Error& error) {
    if (!is_damage(error) && error.code() != ErrorCode::not_found) {
        throw;
    }
    return false;  // whoever copies it is told why
}

void copy_annotations(const Repository& source, const Repository& target,
                      const std::string& backup_id, CopiedLog log) {
    auto& file_system = target.file_system();
    for (const std::string& name : list_annotations(source, backup_id)) {
        const bool goes_along = name.ends_with(".protected") || name.ends_with(".tags") ||
                                (log == CopiedLog::whole && name.ends_with(".log"));
        const Path path = target.annotations() / name;
        if (!goes_along || file_system.status(path)) {
            continue;
        }
        std::string text;
        try {
            text = read_whole(source.file_system(), source.annotations() / name);
        } catch (const Error&) {
            continue;  // removed meanwhile, or unreadable: the backup is worth having without it
        }
        const AnnotationsLock annotations_lock(target);
        write_mark_file(target, name, text, Writers::one);
    }
}

BackupCopy::BackupCopy(const Repository& source, const Repository& target, const Lock& lock,
                       CopyCallbacks callbacks)
    : source_(source), target_(target), lock_(lock), callbacks_(std::move(callbacks)) {
    for (const std::string& id : target_.list_manifests()) {
        known_[target_.node_of(id)].insert(id);
    }
    if (known_.empty()) {
        target_.file_system().make_directory(target_.manifests());
        target_.file_system().make_directory(target_.packs());
    }
    for (const std::string& file : target_.file_system().list(target_.packs())) {
        if (file.ends_with(pack_suffix)) {
            names_.insert(file.substr(0, file.size() - pack_suffix.size()));
        } else if (file.ends_with(temporary_suffix)) {
            lock_.throw_unless_held();
            housekeeping_.attempt([&] { target_.file_system().remove(target_.packs() / file); });
        }
    }
    retire_old_findings(target_, AnnotationIndex(target_).once_damaged(), housekeeping_);
}

void BackupCopy::repair() {
    for (const std::string& pack : AnnotationIndex(target_).damaged_packs()) {
        housekeeping_.attempt([&] { repair_from_source(pack); });
    }
    repair_revealed();
}

// A repaired file list names extents that the first pass could not know. Their packs have kept
// their damage records.
void BackupCopy::repair_revealed() {
    if (std::exchange(has_repaired_, false)) {
        repair();
    }
}

void BackupCopy::repair_missing(const std::string& backup_id) {
    const auto manifests = target_.has_cluster(backup_id) ? source_.named_parts_here(backup_id)
                                                          : std::vector{backup_id};
    UsablePacks usable(target_);
    const auto inspect = [&](const std::string& pack, std::uint64_t end) {
        if (inspected_.insert(pack).second && !usable.reaches(pack, end) &&
            !usable.is_archived(pack)) {
            repair_from_source(pack);
        }
    };
    for (const std::string& id : manifests) {
        auto manifest = target_.read_manifest(id);
        for (const PackSize& made : manifest.summary().packs) {
            inspect(made.name, made.bytes);
        }
        for (const PackUse& use : manifest.uses()) {
            inspect(use.pack, pack_header_size + use.bytes);
        }
    }
    repair_revealed();
}

// What this source cannot repair stays recorded, for the repair() of the other members. Returns
// whether anything was repaired.
bool BackupCopy::repair_unrecorded(const std::set<std::string>& packs) {
    bool has_repaired_any = false;
    for (const std::string& pack : packs) {
        if (!has_damage_record(target_, pack)) {
            housekeeping_.attempt([&] { repair_from_source(pack); });
            const auto result = repairs_.find(pack);
            has_repaired_any =
                has_repaired_any || (result != repairs_.end() && result->second.repaired > 0);
        }
    }
    repair_revealed();
    return has_repaired_any;
}

void BackupCopy::repair_from_source(const std::string& pack) {
    const auto original = pack_behind(source_, pack);
    std::optional<SourcePack> from;
    const auto read = [&](const Piece& piece) -> std::optional<std::string> {
        try {
            return std::string((from ? *from : from.emplace(source_, original)).read({&piece, 1}));
        } catch (const DamagedPack&) {
            return std::nullopt;
        }
    };
    // Another member may have copied the pack.
    const auto equal = is_shared_pack(pack) ? index_newest_backup(source_) : ExtentIndex();
    const auto supply = [&](const Extent& extent) {
        auto bytes = read(piece_of(extent));
        if (const auto* own = bytes ? nullptr : equal.find(extent);
            own != nullptr && own->stored_digest() == extent.stored_digest()) {
            try {
                const auto piece = piece_of(*own);
                bytes = SourcePack(source_, own->pack).read({&piece, 1});
            } catch (const DamagedPack&) {
                // Then the extent stays corrupt.
            }
        }
        return bytes;
    };
    // Damage that the source cannot repair does not cost each copy a reading of the whole pack.
    const auto recorded = read_damage_record(target_, pack).value_or(std::vector<Piece>());
    if (!recorded.empty() && std::ranges::none_of(recorded, [&](const Piece& piece) {
            return read(piece) || equal.has_stored(piece.digest);
        })) {
        repairs_[pack].left = recorded.size();
        return;
    }
    RepairResult result;
    try {
        result = repair_pack(
            target_, lock_, pack, supply, callbacks_.interrupt ? callbacks_.interrupt : [] {});
    } catch (const Error& error) {
        // One pack that cannot be repaired does not stop the copies of other backups.
        if (error.code() != ErrorCode::damaged &&
            dynamic_cast<const PackConflict*>(&error) == nullptr) {
            throw;
        }
        result.left = read_damage_record(target_, pack).value_or(std::vector<Piece>()).size();
    }
    has_repaired_ = has_repaired_ || (result.repaired > 0 && !repairs_.contains(pack));
    if (result.repaired + result.left > 0) {
        repairs_[pack] = {repairs_[pack].repaired + result.repaired, result.left};
    }
}

void BackupCopy::distrust_damaged(PiecesByPack& packs) {
    UsablePacks usable(target_);
    for (auto& [name, pieces] : packs) {
        const auto last = std::find_if(pieces.rbegin(), pieces.rend(), std::mem_fn(&Piece::done));
        if (last == pieces.rend() || usable.is_usable(name, last->end())) {
            continue;
        }
        if (!usable.reaches(name, last->end())) {
            repair_from_source(name);
        }
        // A damage record lacks the extents of file lists that were unreadable when it was written,
        // so each piece has to be checked.
        forget(pieces);
    }
}

void BackupCopy::copy_pack(PackEditor& editor, const std::string& pack, std::vector<Piece> pieces,
                           const std::function<void(std::uint64_t)>& advance) {
    std::erase_if(pieces, std::mem_fn(&Piece::done));
    SourcePack from(source_, pack_behind(source_, pack));
    const PieceSource source{[&](std::span<const Piece> batch) { return from.read(batch); },
                             advance};
    // Returns the error if the target's pack is corrupt.
    const auto try_to_fill = [&]() -> std::optional<Error> {
        try {
            editor.fill(pack, from.size(), pieces, source);
            return std::nullopt;
        } catch (const Error& error) {
            if (error.code() != ErrorCode::damaged ||
                dynamic_cast<const DamagedPack*>(&error) != nullptr) {
                throw;
            }
            return error;
        }
    };
    if (!try_to_fill()) {
        return;
    }
    check_pack(target_, pack, [&] { advance(0); });
    repair_from_source(pack);
    // Corruption that the source cannot repair must not stop the copies of other backups.
    if (const auto error = try_to_fill()) {
        throw PackConflict(*error, error->what(), error->hint());
    }
}

std::uint64_t BackupCopy::add(const std::string& backup_id) {
    try {
        std::optional<std::string> text;
        std::optional<ClusterManifest> cluster;
        if (source_.has_cluster(backup_id)) {
            from_source([&] {
                const auto path = source_.cluster_path(backup_id);
                text = read_whole(source_.file_system(), path);
                cluster = parse_cluster_manifest(*text, backup_id, path);
            });
        }
        const auto manifests =
            cluster ? choose_parts(backup_id, *cluster) : choose_manifest(backup_id);
        for (std::set<std::string> renamed;;) {
            auto layout = lay_out(manifests, cluster);
            target_.upgrade(lock_);
            if (const auto bytes = copy_packs(manifests, std::move(layout.packs), renamed)) {
                publish(backup_id, manifests, text, std::move(layout.relocated));
                return *bytes;
            }
        }
    } catch (const NotCopied& error) {
        // A deletion removes the manifest before it gives back what the backup needed.
        if (error.code() == ErrorCode::damaged && !source_.has_backup(backup_id)) {
            throw NotCopied(ErrorCode::not_found,
                            "backup " + backup_id + " was deleted while it was copied");
        }
        throw;
    } catch (const SystemError& error) {
        if (error.no_space()) {
            give_up();
        }
        throw;
    }
}

BackupCopy::Layout BackupCopy::lay_out(const std::vector<std::string>& manifests,
                                       const std::optional<ClusterManifest>& cluster) {
    const auto is_copied_by_another = [&](const ClusterPart& part) {
        return known_.contains(part.node) && !source_.has_part(part);
    };
    // The packs of all parts together: rewriting a pack drops what no published manifest names.
    Layout layout;
    for (const std::string& id : manifests) {
        // What is checked has to be what is copied.
        bypass_cache(source_.file_system(), source_.manifest_path(id));
        auto manifest = from_source([&] { return source_.read_manifest(id); });
        const bool shares = relocates_ && cluster && manifests.size() == 1 &&
                            manifest.summary().shared_bytes &&
                            std::ranges::any_of(cluster->parts, is_copied_by_another);
        auto relocated = relocate(id, shares ? &*cluster : nullptr);
        auto needed = relocated ? relocated->pieces() : read_pieces(manifest);
        mark_what_is_there(id, manifest.summary().node, needed);
        for (const auto& [name, pieces] : needed) {
            layout.packs[name].append_range(pieces);
        }
        if (relocated) {
            layout.relocated.emplace(id, std::move(*relocated));
        }
    }
    sort_pieces(layout.packs);
    return layout;
}

// Removes partially copied data, best effort, so that the target's disk is not left full.
void BackupCopy::give_up() const noexcept {
    try {
        collect_garbage(target_, lock_);
    } catch (const std::exception&) {
        // The next writer does it.
    }
}

std::vector<std::string> BackupCopy::choose_manifest(const std::string& manifest_id) const {
    FileSystem& file_system = target_.file_system();
    const Path path = target_.manifest_path(manifest_id);
    if (target_.has_cluster(manifest_id)) {
        throw taken(manifest_id, target_);
    }
    if (!file_system.probe(path)) {
        return {manifest_id};
    }
    const auto manifest = from_source([&] { return source_.read_manifest(manifest_id); });
    if (!has_damaged_manifest(target_, manifest_id)) {
        const auto there = target_.read_manifest(manifest_id);
        const bool is_own_relocation = there.summary().relocated ==
                                       from_source([&] { return original_of(source_, manifest); });
        if (!is_own_relocation) {
            throw taken(manifest_id, target_);
        }
        return {manifest_id};
    }
    // A damaged manifest of the same length is this backup's, and is replaced.
    const auto size =
        from_source([&] { return source_.file_system().open(manifest.path())->status().size; });
    if (file_system.open(path)->status().size != size) {
        throw NotCopied(ErrorCode::failed,
                        path.string() + " is corrupt, and may belong to a different backup",
                        "Delete that backup in the destination, and copy again.");
    }
    return {manifest_id};
}

// Returns the parts that the source has and the target lacks.
std::vector<std::string> BackupCopy::choose_parts(const std::string& cluster_id,
                                                  const ClusterManifest& cluster) const {
    if (target_.has_backup(cluster_id) &&
        sealed_at(target_, target_.cluster_path(cluster_id)) !=
            sealed_at(source_, source_.cluster_path(cluster_id))) {
        throw taken(cluster_id, target_);
    }
    std::vector<std::string> manifests;
    for (const ClusterPart& part : cluster.parts) {
        if (!source_.has_part(part)) {
            if (part.repository == source_.id()) {
                throw NotCopied(ErrorCode::damaged,
                                "the part of " + part.node + " in cluster backup " + cluster_id +
                                    " is missing or does not match the cluster manifest");
            }
        } else if (!has_intact_part(target_, part)) {
            // A relocated manifest has another length.
            const bool replaces =
                target_.has_cluster(cluster_id) &&
                (has_damaged_manifest(target_, part.backup) || target_.has_part(part));
            manifests.push_back(replaces ? part.backup : choose_manifest(part.backup).front());
        }
    }
    std::ranges::sort(manifests);
    return manifests;
}

// `shares_with`: the cluster backup whose other parts may have equal extents, or null.
std::optional<RelocatedManifest> BackupCopy::relocate(const std::string& manifest_id,
                                                      const ClusterManifest* shares_with) {
    PackAliases aliases;
    for (const auto& pack : from_source([&] { return packs_of(source_, manifest_id); })) {
        if (auto alias = pack_alias(source_, pack); names_.contains(alias)) {
            aliases[pack] = std::move(alias);
        }
    }
    if (aliases.empty() && shares_with == nullptr) {
        return std::nullopt;
    }
    auto manifest = from_source([&] { return RelocatedManifest(source_, manifest_id, aliases); });
    const auto repair_packs = std::bind_front(&BackupCopy::repair_unrecorded, this);
    manifest.build_upon_nearest(target_, known_, repair_packs);
    const bool has_moved = shares_with != nullptr &&
                           manifest.share_extents(target_, known_, *shares_with, repair_packs);
    return has_moved || !aliases.empty() ? std::optional(std::move(manifest)) : std::nullopt;
}

PiecesByPack BackupCopy::read_pieces(ManifestReader& manifest) const {
    PiecesByPack packs;
    // Those that it made are in its summary, and are there even where it needs nothing of them.
    for (const PackSize& pack : manifest.summary().packs) {
        if (from_source([&] { return source_.open_pack(pack.name).size(); }) != pack.bytes) {
            throw NotCopied(ErrorCode::damaged, source_.pack_path(pack.name).string() +
                                                    " is corrupt: it has the wrong size");
        }
        packs.try_emplace(pack.name);
    }
    from_source([&] { add_pieces(manifest, packs); });
    return packs;
}

std::optional<std::uint64_t> BackupCopy::copy_packs(const std::vector<std::string>& manifests,
                                                    PiecesByPack packs,
                                                    std::set<std::string>& renamed) {
    distrust_damaged(packs);

    std::uint64_t total = 0;
    for (const auto& [name, pieces] : packs) {
        for (const Piece& piece : pieces) {
            total += piece.done ? 0 : piece.size;
        }
    }
    disk_guard().require(target_.file_system(), target_.directory(), total,
                         "for the copy in " + target_.directory().string(),
                         "Free space there, for example with `prune`.");
    std::uint64_t done = 0;
    const auto advance = [&](std::uint64_t bytes) {
        done += bytes;
        if (callbacks_.interrupt) {
            callbacks_.interrupt();
        }
        if (callbacks_.progress) {
            callbacks_.progress(done, total);
        }
    };
    PackEditor editor(target_, lock_);
    for (const auto& [name, pieces] : packs) {
        if (!pieces.empty() && std::ranges::all_of(pieces, &Piece::done)) {
            continue;
        }
        try {
            copy_pack(editor, name, pieces, advance);
        } catch (const ForeignPack& error) {
            const auto original = pack_behind(source_, name);
            if (!renamed.insert(original).second) {
                throw NotCopied(error, error.what(), error.hint());
            }
            // An alias that is taken belongs to a clone of the source.
            if (original == name) {
                names_.insert(pack_alias(source_, name));
            } else {
                names_.erase(name);
            }
            return std::nullopt;
        } catch (const PackConflict& error) {
            throw NotCopied(error, error.what(), error.hint());
        } catch (const DamagedPack& error) {
            std::string file;
            for (const auto& id : manifests) {
                file =
                    file.empty() ? file_at(id, pack_behind(source_, name), error.offset()) : file;
            }
            throw NotCopied(ErrorCode::damaged,
                            error.what() + (file.empty() ? "" : "; " + file + " needs it"));
        }
    }
    target_.file_system().sync_directory(target_.packs());
    return total;
}

// Marks the pieces that the node's nearest readable backups in the target name, the one before the
// manifest and the one after it.
void BackupCopy::mark_what_is_there(const std::string& manifest_id, const std::string& node,
                                    PiecesByPack& packs) {
    const auto known = known_.find(node);
    if (known == known_.end()) {
        return;
    }
    const auto& ids = known->second;
    const auto after = ids.upper_bound(manifest_id);
    // One that cannot be read is of no use, and in nobody's way: nothing is removed beside it.
    const auto mark = [&](const std::string& id) {
        try {
            auto manifest = target_.read_manifest(id);
            mark_named(manifest, packs);
            return true;
        } catch (const Error& error) {
            if (!is_damage(error)) {
                throw;
            }
            for (auto& [name, pieces] : packs) {
                forget(pieces);
            }
            repair_unrecorded(packs_behind_damage(target_, id, true));
            return false;
        }
    };
    for (auto before = after; before != ids.begin();) {
        if (mark(*--before)) {
            break;
        }
    }
    for (auto next = after; next != ids.end(); ++next) {
        if (mark(*next)) {
            break;
        }
    }
}

std::unique_ptr<NewFile> BackupCopy::stage(const ManifestReader& manifest) const {
    auto file = target_.file_system().new_file(target_.manifest_path(manifest.backup_id()));
    const auto from = from_source([&] { return source_.file_system().open(manifest.path()); });
    const auto size = from->status().size;
    Checksum checksum;
    std::string buffer;
    for (std::uint64_t done = 0; done < size; done += buffer.size()) {
        buffer.resize(std::min(size - done, sealed_buffer_size));
        if (from_source([&] { return from->read_at(done, buffer); }) != buffer.size()) {
            break;
        }
        const auto sealed = size - std::min(size, std::uint64_t{seal_size});
        checksum.update(std::string_view(buffer).substr(
            0, std::min<std::uint64_t>(buffer.size(), sealed - std::min(sealed, done))));
        file->append(buffer);
    }
    if (file->content().status().size != size || checksum.digest() != manifest.digest()) {
        throw NotCopied(ErrorCode::damaged,
                        manifest.path().string() + " is corrupt: it changed while it was read");
    }
    return file;
}

void BackupCopy::publish(const std::string& backup_id, const std::vector<std::string>& manifests,
                         const std::optional<std::string>& cluster,
                         std::map<std::string, RelocatedManifest> relocated) {
    // All are staged first: a damaged one leaves no other part behind.
    std::vector<std::pair<ManifestReader, std::unique_ptr<NewFile>>> staged;
    for (const std::string& id : manifests) {
        auto manifest = from_source([&] { return source_.read_manifest(id); });
        const bool is_relocated = relocated.contains(id);
        auto file = is_relocated ? relocated.at(id).stage(target_) : stage(manifest);
        if (is_relocated) {
            manifest = {
                target_.file_system(),
                ChecksummedTextReader(target_.manifest_path(id), read_whole(file->content())), id};
        }
        staged.emplace_back(std::move(manifest), std::move(file));
    }
    copy_annotations(source_, target_, backup_id, CopiedLog::whole);
    const auto check_lock = [&] { lock_.throw_unless_held(); };
    for (auto& [manifest, file] : staged) {
        auto& of_node = known_[manifest.summary().node];
        retain_backup(target_, *file, manifest, of_node.empty() ? "" : *of_node.rbegin(),
                      check_lock);
        file->commit(check_lock);
        confirm_publication(target_, lock_, manifest.backup_id());
        of_node.insert(manifest.backup_id());
    }
    if (cluster) {
        target_.publish_cluster(lock_, backup_id, *cluster);
    }
}

std::string BackupCopy::file_at(const std::string& manifest_id, const std::string& pack,
                                std::uint64_t offset) const {
    try {
        auto manifest = source_.read_manifest(manifest_id);
        while (const auto file = manifest.next_file()) {
            for (const Extent& extent : file->extents) {
                if (extent.pack == pack && (offset == 0 || extent.offset == offset)) {
                    return file->path;
                }
            }
        }
    } catch (const Error&) {
        // Then it is damaged in more than one place.
    }
    return {};
}

void BackupCopy::finish() {
    housekeeping_.attempt(
        [&] { housekeeping_.merge(collect_garbage(target_, lock_).housekeeping); });
}

}  // namespace hot_backup
