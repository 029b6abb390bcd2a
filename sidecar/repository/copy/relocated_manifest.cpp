#include "sidecar/repository/copy/relocated_manifest.hpp"

#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/pack_damage.hpp"

#include <algorithm>
#include <random>

namespace hot_backup {
namespace {

struct UsableFiles {
    std::optional<ParentFiles> files;  // nothing if the manifest or its lists are corrupt
    std::set<std::string> damaged_packs;
};

UsableFiles read_usable_files(const Repository& repository, const std::string& id) try {
    ParentFiles files(repository.read_manifest(id));
    auto damaged_packs = files.leave_unusable(repository);
    return {std::move(files), std::move(damaged_packs)};
} catch (const Error& error) {
    if (!is_damage(error) && error.code() != ErrorCode::not_found) {
        throw;
    }
    return {std::nullopt, packs_behind_damage(repository, id, true)};
}

// No later copy would meet a damaged pack that this one has merely avoided.
std::optional<ParentFiles> read_repaired_files(const Repository& target, const std::string& id,
                                               const RepairPacks& repair) {
    auto usable = read_usable_files(target, id);
    if (repair(usable.damaged_packs)) {
        usable = read_usable_files(target, id);
    }
    return std::move(usable.files);
}

std::optional<ParentFiles> read_newest_below(const Repository& target, const ManifestsByNode& known,
                                             const std::string& node, const std::string& below,
                                             const RepairPacks& repair) {
    const auto ids = known.find(node);
    if (ids == known.end() || ids->second.lower_bound(below) == ids->second.begin()) {
        return std::nullopt;
    }
    return read_repaired_files(target, *std::prev(ids->second.lower_bound(below)), repair);
}

// Of the backup, or of the cluster backup that the part belongs to.
std::string whole_id(const Summary& summary, const std::string& id) {
    return summary.part ? summary.part->cluster_backup : id;
}

// Random, because another relocation of the manifest may have left packs that are needed, or
// missing.
unsigned first_list_pack(const Repository& target, const std::string& id) {
    std::random_device random;
    for (;;) {
        const auto number = 10 * std::uniform_int_distribution(first_shared_pack / 100,
                                                               first_shared_pack / 10 - 1)(random);
        if (!target.file_system().probe(target.pack_path(pack_name(id, number))) &&
            !target.file_system().probe(target.pack_path(pack_name(id, number + 1)))) {
            return number;
        }
    }
}

}  // namespace

PublishedManifest original_of(const Repository& repository, const ManifestReader& manifest) {
    if (const auto& original = manifest.summary().relocated) {
        return *original;
    }
    return {manifest.digest(), repository.file_system().open(manifest.path())->status().size};
}

RelocatedManifest::RelocatedManifest(const Repository& source, const std::string& id,
                                     const PackAliases& aliases)
    : id_(id) {
    auto original = source.read_manifest(id);
    summary_ = original.summary();
    summary_.relocated = original_of(source, original);
    const auto uses = original.uses();
    oldest_pack_ = std::min<std::string_view>(
        whole_id(summary_, id_), uses.empty() ? id_ : backup_of_pack(uses.front().pack));
    while (auto file = original.next_file()) {
        files_.insert(files_.end(), std::move(*file));
    }
    const std::map<std::string, PackName> names(aliases.begin(), aliases.end());
    move_extents([&](Extent& extent) {
        if (const auto alias = names.find(extent.pack); alias != names.end()) {
            extent.pack = alias->second;
        }
        return true;
    });
    for (PackSize& pack : summary_.packs) {
        if (aliases.contains(pack.name)) {
            pack.name = aliases.at(pack.name);
        }
    }
}

void RelocatedManifest::move_extents(const std::function<bool(Extent&)>& move) {
    pieces_.clear();
    for (auto original = std::exchange(files_, {}); !original.empty();) {
        auto file = original.extract(original.begin());
        for (Extent& extent : file.value().extents) {
            if (move(extent)) {
                pieces_[extent.pack].push_back(piece_of(extent));
            }
        }
        files_.insert(files_.end(), std::move(file));
    }
    sort_pieces(pieces_);
}

void RelocatedManifest::build_upon(std::optional<ParentFiles> parent) {
    parent_ = std::move(parent);
}

void RelocatedManifest::build_upon_nearest(const Repository& target, const ManifestsByNode& known,
                                           const RepairPacks& repair) {
    build_upon(read_newest_below(target, known, summary_.node, id_, repair));
}

bool RelocatedManifest::share_extents(const Repository& target, const ManifestsByNode& known,
                                      const ClusterManifest& cluster, const RepairPacks& repair) {
    // The copy depends on nothing older than its original does, so a full backup stays one.
    const auto accepts = [&](const std::string& pack) {
        return pack >= oldest_pack_ && backup_of_pack(pack) <= id_;
    };
    ExtentIndex index;
    if (parent_) {
        index.add(*parent_, accepts);
    }
    for (const auto& part : cluster.parts) {
        if (const auto files =
                part.node == summary_.node
                    ? std::nullopt
                    : read_newest_below(target, known, part.node, part.backup + '.', repair)) {
            index.add(*files, accepts);
        }
    }
    bool has_moved = false;
    move_extents([&](Extent& extent) {
        const auto* there = is_shared_pack(extent.pack.text()) ? index.find(extent) : nullptr;
        if (there != nullptr) {
            has_moved = has_moved || *there != extent;
            extent = *there;
        }
        return there == nullptr;
    });
    return has_moved;
}

std::unique_ptr<NewFile> RelocatedManifest::stage(const Repository& target) {
    PackWriter packs(target.file_system(), target.packs(), id_, default_pack_size,
                     first_list_pack(target, id_));
    const bool is_full = oldest_pack_ == whole_id(summary_, id_);
    const auto lists =
        write_lists(target, packs, files_, parent_ && !is_full ? &*parent_ : nullptr, id_, [] {});
    packs.finish([] {});
    std::erase_if(summary_.packs,
                  [&](const PackSize& pack) { return !pieces_.contains(pack.name); });
    summary_.packs.append_range(packs.packs());
    add_up(files_, summary_);
    auto file = target.file_system().new_file(target.manifest_path(id_));
    write_manifest(file->content(), id_, summary_, lists, uses_of(files_, lists));
    return file;
}

bool is_broken_relocation(const Repository& target, const std::string& manifest_id) {
    auto manifest = target.read_manifest(manifest_id);
    UsablePacks usable(target);
    return manifest.summary().relocated &&
           std::ranges::any_of(manifest.uses(), [&](const PackUse& use) {
               return !usable.is_usable(use.pack, 0) && !usable.is_archived(use.pack);
           });
}

ExtentIndex index_newest_backup(const Repository& source) {
    ExtentIndex index;
    const auto ids = source.list_manifests();
    if (const auto files =
            ids.empty() ? std::nullopt : read_usable_files(source, ids.back()).files) {
        index.add(*files, [](const std::string&) { return true; });
    }
    return index;
}

}  // namespace hot_backup
