#include "sidecar/repository/copy/append_copy.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/copy/source_pack.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/pack_rewrite.hpp"
#include "sidecar/repository/maintenance/undo_window.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/write/publication.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/object/object_file_system.hpp"

#include <algorithm>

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

class Appender {
public:
    Appender(const Repository& source, const Repository& target, const Lock& lock)
        : source_(source), target_(target), files_(target.file_system()), lock_(lock) {}

    // A relocated manifest has another length.
    bool has_exact_copy(const SourceBackup& backup) const {
        return std::ranges::all_of(backup.manifests, [&](const std::string& id) {
            const auto path = target_.manifest_path(id);
            return files_.probe(path) &&
                   files_.status(path)->size ==
                       source_.file_system().status(source_.manifest_path(id))->size;
        });
    }

    bool append(const SourceBackup& parent, const SourceBackup& backup) const {
        if (files_.probe(target_.manifest_path(backup.manifests.front()))) {
            return has_copy_of(backup);
        }
        const auto packs = new_packs(parent, backup);
        if (!packs) {
            return false;
        }
        require_space(*packs);
        for (const auto& [name, pieces] : *packs) {
            upload(name, pieces);
        }
        files_.sync_directory(target_.packs());
        copy_annotations(source_, target_, backup.id, CopiedLog::of_creation);
        for (const auto& id : backup.manifests) {
            publish(id, parent.manifests.back());
        }
        if (source_.has_cluster(backup.id)) {
            target_.publish_cluster(
                lock_, backup.id,
                read_whole(source_.file_system(), source_.cluster_path(backup.id)));
        }
        return true;
    }

private:
    // Another run may have copied it meanwhile.
    bool has_copy_of(const SourceBackup& backup) const {
        if (source_.has_cluster(backup.id)) {
            files_.probe(target_.cluster_path(backup.id));
        }
        return has_exact_copy(backup) && has_copy(source_, target_, backup.id);
    }

    // Nothing if a pack of the destination would have to change.
    std::optional<PiecesByPack> new_packs(const SourceBackup& parent,
                                          const SourceBackup& backup) const {
        PiecesByPack packs;
        for (const auto& [name, pieces] : backup.pieces) {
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
            const bool is_new = backup.own_packs.contains(name) ||
                                (backup_of_pack(name) > parent.manifests.back() &&
                                 !files_.probe(target_.pack_path(name)));
            if (!is_new) {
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

    void publish(const std::string& id, const std::string& parent) const {
        const auto text = read_whole(source_.file_system(), source_.manifest_path(id));
        ManifestReader manifest(source_.file_system(),
                                ChecksummedTextReader(source_.manifest_path(id), text), id);
        const auto check_lock = [&] { lock_.throw_unless_held(); };
        const auto file = files_.new_file(target_.manifest_path(id));
        file->append(text);
        retain_backup(target_, *file, manifest, parent, check_lock);
        file->commit(check_lock);
        confirm_publication(target_, lock_, id);
    }

    const Repository& source_;
    const Repository& target_;
    FileSystem& files_;  // of the target
    const Lock& lock_;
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
           undo_content_of(summary) != UndoContent::needed;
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
    auto parent = read_source_backup(source, request.parent);
    auto& files = target.file_system();
    const AssumedListing listing(files, {"manifests", "clusters", "packs", "marks"});
    const auto lock = request.lock_target();
    const auto* objects = object_storage_of(files);
    if (objects != nullptr && objects->object_lock().count() > 0 && target.master_keys()) {
        refresh_listing(files, target.keys());  // they are locked with each backup
    }
    const Appender appender(source, target, *lock);
    if (parent.manifests.empty() || !appender.has_exact_copy(parent)) {
        return false;
    }
    target.upgrade(*lock);
    for (const auto& id : request.ids) {
        auto backup = read_source_backup(source, id);
        if (backup.manifests.empty() || !appender.append(parent, backup)) {
            return false;
        }
        parent = std::move(backup);
    }
    return true;
}

}  // namespace hot_backup
