#include "sidecar/repository/maintenance/garbage_collection.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/live_packs.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Whether the file belongs to a part that somebody else writes: `spared` is the ID below all of
// these, or empty.
bool is_spared(std::string_view name, std::string_view spared) {
    return !spared.empty() && name.substr(0, spared.size()) > spared;
}

// Removes temporary files, and returns the names of those with the suffix, without it. One listing
// serves both: a directory may have tens of thousands.
std::vector<std::string> tidy(FileSystem& file_system, const Path& directory,
                              std::string_view suffix, std::string_view spared) {
    const auto is_ours = suffix == pack_suffix ? is_pack_name : is_backup_id;
    std::vector<std::string> stems;
    for (std::string& name : file_system.list(directory)) {
        if (name.ends_with(temporary_suffix) && !is_spared(name, spared)) {
            file_system.remove(directory / name);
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

}  // namespace

GcResult collect_garbage(const Repository& repository, const Lock& lock) {
    lock.throw_unless_held();
    FileSystem& file_system = repository.file_system();
    const std::string spared = lock.begin_of_others();
    auto ids = tidy(file_system, repository.manifests(), manifest_suffix, spared);
    const auto of_clusters =
        file_system.status(repository.cluster_manifests())
            ? tidy(file_system, repository.cluster_manifests(), cluster_suffix, spared)
            : std::vector<std::string>();
    const auto names = tidy(file_system, repository.packs(), pack_suffix, spared);
    if (spared.empty()) {
        file_system.forget_unfinished(repository.directory());
    }
    std::vector<std::string_view> all;
    std::ranges::merge(ids, of_clusters, std::back_inserter(all));
    const AnnotationIndex annotations(repository);
    annotations.collect_garbage(all);

    GcResult collected{.last_id = std::string(all.empty() ? "" : all.back()),
                       .once_damaged = annotations.once_damaged()};
    LivePacks needed(repository, ids);
    auto next_id = ids.begin();  // both are in order
    for (const std::string& name : names) {
        const auto owner = backup_of_pack(name);
        next_id = std::find_if(next_id, ids.end(), [&](const auto& id) { return id >= owner; });
        const auto answer = is_spared(name, spared) || (next_id != ids.end() && *next_id == owner)
                                ? LivePacks::Answer::yes
                                : needed.ask(name);
        if (answer != LivePacks::Answer::no) {
            collected.kept += answer == LivePacks::Answer::unknown ? 1U : 0U;
            if (owner > collected.last_id) {
                collected.last_id = owner;
            }
            continue;
        }
        const auto status = file_system.status(repository.pack_path(name));
        // A pack may be that of a new holder's unfinished backup.
        lock.throw_unless_held();
        file_system.remove(repository.pack_path(name));
        collected.packs += 1;
        collected.bytes += status ? status->taken() : 0;
    }
    collected.manifests = std::move(ids);
    return collected;
}

}  // namespace hot_backup
