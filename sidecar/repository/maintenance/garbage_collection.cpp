#include "sidecar/repository/maintenance/garbage_collection.hpp"

#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/highest_id.hpp"
#include "sidecar/repository/maintenance/pack_editor.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/repository/pins.hpp"
#include "sidecar/storage/object/object_file_system.hpp"

#include <algorithm>
#include <ranges>
#include <set>

namespace hot_backup {
namespace {

// Whether the file belongs to a part that somebody else writes: `spared` is the ID of their cluster
// backup, or empty.
bool is_spared(std::string_view name, std::string_view spared) {
    return !spared.empty() && name.substr(0, spared.size()) >= spared;
}

// Removes temporary files, and returns the names of those with the suffix, without it. One listing
// serves both: a directory may have tens of thousands.
std::vector<std::string> tidy(FileSystem& file_system, const Lock& lock, const Path& directory,
                              std::string_view suffix, std::string_view spared,
                              Housekeeping& housekeeping) {
    const auto is_ours = suffix == pack_suffix ? is_pack_name : is_backup_id;
    std::vector<std::string> stems;
    for (std::string& name : file_system.list(directory)) {
        if (name.ends_with(temporary_suffix) && !is_spared(name, spared)) {
            housekeeping.attempt([&] {
                lock.throw_unless_held();
                file_system.remove(directory / name);
            });
        } else if (name.ends_with(suffix)) {
            name.resize(name.size() - suffix.size());
            if (is_ours(name)) {
                stems.push_back(std::move(name));
            }
        }
    }
    // No manifest that was removed may come back after a power cut when its packs are gone.
    file_system.sync_directory(directory);
    return stems;
}

// `unused` was derived from `ids`, so it is invalid if another manifest exists. Two listings may
// omit the same one, so the owners of the packs are also looked up by name.
void confirm_unused(const Repository& repository, std::vector<std::string> ids,
                    const std::vector<std::string>& unused, std::string_view spared) {
    // Other writers of the group may publish or withdraw their manifests at any time.
    std::erase_if(ids, [&](const std::string& id) { return is_spared(id, spared); });
    for (const std::string& id : relist_manifests(repository, ids)) {
        if (!is_spared(id, spared) && !std::ranges::binary_search(ids, id)) {
            throw omitted_from_listing(repository.manifest_path(id));
        }
    }
    const auto owners = unused | std::views::transform(backup_of_pack) |
                        std::ranges::to<std::set>() | std::ranges::to<std::vector>();
    FileSystem& file_system = repository.file_system();
    for_each_index(owners.size(), file_system.reads_at_once(), [&](std::size_t index) {
        if (const Path path = repository.manifest_path(owners[index]); file_system.probe(path)) {
            throw omitted_from_listing(path);
        }
    });
}

void remove_stray_annotations(const Repository& repository, const Lock& lock,
                              const std::vector<std::string>& names, Housekeeping& housekeeping) {
    if (names.empty()) {
        return;
    }
    std::optional<AnnotationsLock> annotations_lock;
    try {
        annotations_lock.emplace(repository, std::chrono::milliseconds{0});
    } catch (const Error& error) {
        if (error.code() != ErrorCode::locked) {
            throw;
        }
        return;  // a temporary file may belong to the mark that is being written
    }
    lock.throw_unless_held();
    for (const std::string& name : names) {
        housekeeping.attempt(
            [&] { repository.file_system().remove(repository.annotations() / name); });
    }
}

void remove_unused_packs(PackEditor& editor, const std::vector<std::string>& packs,
                         std::size_t at_once, GcResult& result) {
    const auto remove = [&](std::span<const std::string> some) {
        for (const auto bytes : editor.remove_if_unused(some)) {
            result.packs += 1;
            result.bytes += bytes;
        }
    };
    for (const auto batch : std::span(packs) | std::views::chunk(at_once)) {
        const auto removed = result.housekeeping.attempt_batch(batch, remove);
        for (const std::string& pack : batch) {
            // A new backup must not get the ID of a pack that remains.
            if (!std::ranges::contains(removed, pack) && backup_of_pack(pack) > result.last_id) {
                result.last_id = backup_of_pack(pack);
            }
        }
    }
}

}  // namespace

void retire_old_findings(const Repository& repository, const std::vector<std::string>& backup_ids,
                         Housekeeping& housekeeping) {
    adopt_old_findings(repository, backup_ids);
    for (const std::string& id : backup_ids) {
        housekeeping.attempt([&] {
            repository.file_system().remove(annotation_path(repository, id, damaged_annotation));
        });
    }
}

GcResult collect_garbage(const Repository& repository, const Lock& lock,
                         const std::map<std::string, std::uint64_t>& released,
                         const TrimLimits& limits) {
    lock.throw_unless_held();
    FileSystem& file_system = repository.file_system();
    const std::string spared = lock.begin_of_others();
    GcResult result;
    Housekeeping& housekeeping = result.housekeeping;
    const auto sweep = [&](const Path& directory, std::string_view suffix) {
        return tidy(file_system, lock, directory, suffix, spared, housekeeping);
    };
    auto ids = sweep(repository.manifests(), manifest_suffix);
    if (ids.empty()) {
        repository.throw_if_incomplete();
        file_system.make_directory(repository.manifests());
        file_system.make_directory(repository.packs());
    }
    const auto of_clusters = file_system.status(repository.cluster_manifests())
                                 ? sweep(repository.cluster_manifests(), cluster_suffix)
                                 : std::vector<std::string>();
    const auto stored = sweep(repository.packs(), pack_suffix);
    if (auto* objects = object_storage_of(file_system); objects != nullptr) {
        housekeeping.attempt([&] {
            objects->forget_unfinished(repository.directory(), [&](const std::string& key) {
                return is_spared(Path(key).filename().native(), spared);
            });
        });
    }
    std::vector<std::string_view> all;
    std::ranges::merge(ids, of_clusters, std::back_inserter(all));
    const AnnotationIndex annotations(repository);
    housekeeping.attempt(
        [&] { remove_stray_annotations(repository, lock, annotations.strays(all), housekeeping); });

    result.last_id =
        std::max(std::string(all.empty() ? "" : all.back()), read_highest_id(repository));
    PackEditor editor(repository, lock, ids);
    // A pack that is missing may have a damage record.
    std::vector<std::string> packs;
    std::ranges::set_union(stored, annotations.damaged_packs(), std::back_inserter(packs));
    std::vector<std::string> unused;
    for (const std::string& pack : packs) {
        const auto answer =
            is_spared(pack, spared) ? LivePacks::Answer::yes : editor.live().ask(pack);
        result.kept += answer == LivePacks::Answer::unknown ? 1U : 0U;
        if (answer == LivePacks::Answer::no) {
            unused.push_back(pack);
        } else if (backup_of_pack(pack) > result.last_id) {
            result.last_id = backup_of_pack(pack);
        }
    }
    if (!unused.empty() || !released.empty()) {
        // With a share, `spared` is never empty, and may cover old backups whose IDs are ahead of
        // the clock. No part has a manifest yet: that follows the pause, which waits for this one.
        confirm_unused(repository, ids, unused, lock.share() ? "" : spared);
    }
    remove_unused_packs(editor, unused, file_system.removals_at_once(), result);
    if (!released.empty()) {
        housekeeping.attempt(
            [&] { result.bytes += editor.free_unused(released, limits, housekeeping); });
    }
    // Last, because it writes: the disk may have been full until now.
    retire_old_findings(repository, annotations.once_damaged(), housekeeping);
    housekeeping.attempt([&] { collect_expired_pins(repository, annotations.names()); });
    result.manifests = std::move(ids);
    return result;
}

}  // namespace hot_backup
