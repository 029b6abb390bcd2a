#include "sidecar/repository/copy/append_copy.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/copy/source_pack.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/manual_backup.hpp"
#include "sidecar/repository/maintenance/pack_rewrite.hpp"
#include "sidecar/repository/maintenance/undo_window.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/write/publication.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/object/object_file_system.hpp"

#include <algorithm>
#include <cstring>

namespace hot_backup {
namespace {

// What the source has of one backup.
struct SourceBackup {
    std::string id;
    std::vector<std::string> manifests;
    std::set<std::string> own_packs;
    PiecesByPack pieces;
};

SourceBackup read_source_backup(const Repository& source, const std::string& id) {
    SourceBackup backup;
    backup.id = id;
    backup.manifests = source.has_cluster(id) ? source.named_parts_here(id) : std::vector{id};
    for (const auto& part : backup.manifests) {
        auto manifest = source.read_manifest(part);
        for (const PackSize& pack : manifest.summary().packs) {
            backup.own_packs.insert(pack.name);
            backup.pieces.try_emplace(pack.name);
        }
        add_pieces(manifest, backup.pieces);
    }
    for (const auto& [pack, pieces] : backup.pieces) {
        if (backup_of_pack(pack) == id) {
            backup.own_packs.insert(pack);  // a shared one
        }
    }
    return backup;
}

using RelocatedManifests = std::map<std::string, RelocatedManifest>;  // by ID

class Appender {
public:
    // `memory` is null unless the lock was kept from an earlier append.
    Appender(const Repository& source, const Repository& target, const Lock& lock,
             AppendMemory* memory)
        : source_(source),
          target_(target),
          files_(target.file_system()),
          lock_(lock),
          memory_(memory) {}

    // Nothing unless the destination has all of its manifests.
    std::optional<CopiedBackup> find_copy(const SourceBackup& backup) const {
        bool is_exact = true;
        for (const auto& id : backup.manifests) {
            const auto path = target_.manifest_path(id);
            if (!files_.probe(path)) {
                return std::nullopt;
            }
            // A relocated manifest has another length.
            is_exact =
                is_exact && files_.status(path)->size ==
                                source_.file_system().status(source_.manifest_path(id))->size;
        }
        return is_exact ? CopiedBackup{backup.manifests, backup.pieces} : read_relocated(backup);
    }

    // Returns the copy, or nothing if it takes more than an append.
    std::optional<CopiedBackup> append(const CopiedBackup& parent,
                                       const SourceBackup& backup) const {
        if (is_any_id_used(backup)) {
            // Another run may have copied it meanwhile.
            auto copy = find_copy(backup);
            return copy && has_copy(source_, target_, backup.id) ? copy : std::nullopt;
        }
        const bool reads_parent = applies_object_lock(target_) || !parent.relocated.empty();
        if (memory_ != nullptr && reads_parent) {
            look_up_manifests(parent);
        }
        auto packs = new_packs(parent, backup, backup.pieces);
        RelocatedManifests relocated;
        if (!packs && !parent.relocated.empty()) {
            relocated = relocate(parent, backup);
            packs = new_packs(parent, backup, pieces_of(relocated));
        }
        if (!packs) {
            return std::nullopt;
        }
        require_space(*packs);
        for (const auto& [name, pieces] : *packs) {
            upload(name, pieces);
        }
        files_.sync_directory(target_.packs());
        copy_annotations(source_, target_, backup.id, CopiedLog::of_creation);
        for (const auto& id : backup.manifests) {
            publish(id, relocated.empty() ? stage(id) : relocated.at(id).stage(target_),
                    parent.manifests.back());
        }
        if (source_.has_cluster(backup.id)) {
            target_.publish_cluster(
                lock_, backup.id,
                read_whole(source_.file_system(), source_.cluster_path(backup.id)));
        }
        return relocated.empty() ? CopiedBackup{backup.manifests, backup.pieces}
                                 : read_relocated(backup);
    }

private:
    // Before they are read. The assumed listing has only what was probed since it began, and so
    // lacks a copy that is remembered from an earlier append.
    void look_up_manifests(const CopiedBackup& copy) const {
        for (const auto& id : copy.manifests) {
            files_.probe(target_.manifest_path(id));
        }
    }

    // For a name that no ally writes. While the lock is kept, nobody else can take such a name, so
    // one listing answers for all IDs of ten minutes.
    bool is_taken(const Path& path) const {
        if (memory_ == nullptr) {
            return files_.probe(path);
        }
        const auto period = path.filename().native().substr(0, std::strlen("20270108T154"));
        const Path prefix = path.parent_path() / period;
        auto& listed = memory_->listed;
        if (!listed.contains(prefix)) {
            const auto paths = object_storage_of(files_)->list_by_prefix(prefix);
            std::erase_if(listed, [&](const auto& old) { return old.first.filename() < period; });
            listed[prefix].insert_range(paths);
        }
        return listed.at(prefix).contains(path);
    }

    // Other members publish the same cluster manifest, so that one is no obstacle.
    bool is_any_id_used(const SourceBackup& backup) const {
        const auto has_manifest = [&](const auto& id) {
            return is_taken(target_.manifest_path(id));
        };
        const auto has_cluster = [&](const auto& id) { return is_taken(target_.cluster_path(id)); };
        if (source_.has_cluster(backup.id)) {
            const auto text = read_whole(source_.file_system(), source_.cluster_path(backup.id));
            const auto path = target_.cluster_path(backup.id);
            if (has_manifest(backup.id) ||
                (files_.probe(path) && read_whole(files_, path) != text)) {
                return true;
            }
        }
        return std::ranges::any_of(backup.manifests, has_manifest) ||
               std::ranges::any_of(backup.manifests, has_cluster);
    }

    // Nothing if they are another backup's manifests, or cannot be read.
    std::optional<CopiedBackup> read_relocated(const SourceBackup& backup) const try {
        CopiedBackup copy{backup.manifests, {}};
        for (const auto& id : backup.manifests) {
            auto manifest = target_.read_manifest(id);
            if (original_of(target_, manifest) != original_of(source_, source_.read_manifest(id))) {
                return std::nullopt;
            }
            copy.relocated[manifest.summary().node] = id;
            add_pieces(manifest, copy.pieces);
        }
        return copy;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found && !is_damage(error)) {
            throw;
        }
        return std::nullopt;
    }

    // With the aliases that the parent uses.
    RelocatedManifests relocate(const CopiedBackup& parent, const SourceBackup& backup) const {
        PackAliases aliases;
        for (const auto& [pack, pieces] : backup.pieces) {
            if (auto alias = pack_alias(source_, pack); parent.pieces.contains(alias)) {
                aliases[pack] = std::move(alias);
            }
        }
        RelocatedManifests relocated;
        for (const auto& id : backup.manifests) {
            RelocatedManifest manifest(source_, id, aliases);
            const auto earlier = parent.relocated.find(manifest.node());
            if (earlier != parent.relocated.end() && earlier->second < id) {
                manifest.build_upon(ParentFiles(target_.read_manifest(earlier->second)));
            }
            relocated.emplace(id, std::move(manifest));
        }
        return relocated;
    }

    static PiecesByPack pieces_of(const RelocatedManifests& manifests) {
        PiecesByPack packs;
        for (const auto& [id, manifest] : manifests) {
            for (const auto& [name, pieces] : manifest.pieces()) {
                packs[name].append_range(pieces);
            }
        }
        sort_pieces(packs);
        return packs;
    }

    // Those of `needed` that the parent lacks. Nothing if a pack of the destination would have to
    // change.
    std::optional<PiecesByPack> new_packs(const CopiedBackup& parent, const SourceBackup& backup,
                                          const PiecesByPack& needed) const {
        PiecesByPack packs;
        for (const auto& [name, pieces] : needed) {
            const auto known = parent.pieces.find(name);
            if (known != parent.pieces.end()) {
                const auto is_there = [&](const Piece& piece) {
                    return contains(known->second, piece);
                };
                if (!std::ranges::all_of(pieces, is_there)) {
                    return std::nullopt;
                }
                continue;
            }
            // Other packs are those of backups that were skipped as unchanged.
            const bool is_new =
                backup.own_packs.contains(name) || backup_of_pack(name) > parent.manifests.back();
            if (!is_new || is_taken(target_.pack_path(name))) {
                return std::nullopt;
            }
            packs[name] = pieces;
        }
        return packs;
    }

    void require_space(const PiecesByPack& packs) const {
        std::uint64_t bytes = 0;
        for (const auto& [name, pieces] : packs) {
            for (const Piece& piece : pieces) {
                bytes += piece.size;
            }
        }
        disk_guard().require(files_, target_.directory(), bytes,
                             "for the copy in " + target_.directory().string(),
                             "Free space there, for example with `prune`.");
    }

    void upload(const std::string& name, const std::vector<Piece>& pieces) const {
        SourcePack from(source_, name);
        const PieceSource reader{[&](std::span<const Piece> batch) { return from.read(batch); },
                                 [](std::uint64_t) { throw_if_interrupted(); }};
        rewrite_pack(target_, lock_,
                     {.name = name,
                      .length = from.size(),
                      .compact = !supports_sparse_files(target_),
                      .added = pieces,
                      .source = &reader});
    }

    std::unique_ptr<NewFile> stage(const std::string& id) const {
        auto file = files_.new_file(target_.manifest_path(id));
        file->append(read_whole(source_.file_system(), source_.manifest_path(id)));
        return file;
    }

    void publish(const std::string& id, std::unique_ptr<NewFile> file,
                 const std::string& parent) const {
        ManifestReader manifest(
            files_, ChecksummedTextReader(target_.manifest_path(id), read_whole(file->content())),
            id);
        const auto check_lock = [&] { lock_.throw_unless_held(); };
        retain_backup(target_, *file, manifest, parent, check_lock);
        file->commit(check_lock);
        confirm_publication(target_, lock_, id);
    }

    const Repository& source_;
    const Repository& target_;
    FileSystem& files_;  // of the target
    const Lock& lock_;
    AppendMemory* memory_;
};

}  // namespace

std::vector<std::string> backups_after(const Repository& source, const std::string& after,
                                       const std::string& last) {
    const bool is_of_cluster = source.has_cluster(last);
    auto ids = is_of_cluster ? source.clusters() : source.list_manifests();
    const auto node = is_of_cluster ? "" : source.node_of(last);
    std::erase_if(ids, [&](const std::string& id) {
        return id <= after || id > last ||
               (!is_of_cluster && (source.cluster_of(id) || source.node_of(id) != node));
    });
    return ids;
}

bool is_routine_backup(const Repository& repository, const std::string& id) try {
    const auto annotations = read_annotations(repository, id);
    const auto summary = repository.read_summary(id);
    return !annotations.protection && annotations.tags.empty() && !summary.message_log &&
           !is_manual(summary) && undo_content_of(summary) != UndoContent::needed;
} catch (const Error& error) {
    if (error.code() != ErrorCode::not_found && !is_damage(error)) {
        throw;
    }
    return false;
}

bool append_copy(const Repository& source, const Repository& target, const AppendRequest& request) {
    if (!source.has_backup(request.parent)) {
        return false;
    }
    AppendMemory* memory = request.memory;
    const bool is_continued = memory != nullptr && memory->last_id == request.parent;
    const auto original_parent =
        is_continued ? SourceBackup() : read_source_backup(source, request.parent);
    auto& files = target.file_system();
    const AssumedListing listing(files, {"manifests", "clusters", "packs", "marks"});
    const auto lock = request.lock_target();
    if (applies_object_lock(target) && target.master_keys()) {
        refresh_listing(files, target.keys());  // they are locked with each backup
    }
    const Appender appender(source, target, *lock, is_continued ? memory : nullptr);
    std::optional<CopiedBackup> parent;
    if (is_continued) {
        parent = std::move(memory->last_copy);
        memory->last_id.clear();
    } else if (!original_parent.manifests.empty()) {
        parent = appender.find_copy(original_parent);
    }
    if (!parent) {
        return false;
    }
    target.upgrade(*lock);
    for (const auto& id : request.ids) {
        const auto backup = read_source_backup(source, id);
        parent = backup.manifests.empty() ? std::nullopt : appender.append(*parent, backup);
        if (!parent) {
            return false;
        }
    }
    if (memory != nullptr && lock->is_standing() && !request.ids.empty()) {
        memory->last_id = request.ids.back();
        memory->last_copy = std::move(*parent);
    }
    return true;
}

}  // namespace hot_backup
