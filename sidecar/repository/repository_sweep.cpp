// What goes: deletions, and what unfinished backups left.
#include "sidecar/repository/identifier.hpp"
#include "sidecar/repository/marks.hpp"
#include "sidecar/repository/names.hpp"
#include "sidecar/repository/needed_packs.hpp"
#include "sidecar/repository/removal.hpp"
#include "sidecar/repository/repository.hpp"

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

Repository::Swept Repository::sweep(const Lock& lock) const {
    lock.throw_unless_held();
    const std::string spared = lock.begin_of_others();
    auto ids = tidy(*file_system_, manifests(), manifest_suffix, spared);
    const auto of_clusters = file_system_->status(cluster_manifests())
                                 ? tidy(*file_system_, cluster_manifests(), cluster_suffix, spared)
                                 : std::vector<std::string>();
    const auto names = tidy(*file_system_, packs(), pack_suffix, spared);
    if (spared.empty()) {
        file_system_->forget_unfinished(directory_);
    }
    std::vector<std::string_view> all;
    std::ranges::merge(ids, of_clusters, std::back_inserter(all));
    const MarkIndex marks(*this);
    marks.sweep(all);

    Swept swept{.last_id = std::string(all.empty() ? "" : all.back()),
                .once_damaged = marks.once_damaged()};
    NeededPacks needed(*this, ids);
    auto next_id = ids.begin();  // both are in order
    for (const std::string& name : names) {
        const auto owner = backup_of_pack(name);
        next_id = std::find_if(next_id, ids.end(), [&](const auto& id) { return id >= owner; });
        const auto answer = is_spared(name, spared) || (next_id != ids.end() && *next_id == owner)
                                ? NeededPacks::Answer::yes
                                : needed.ask(name);
        if (answer != NeededPacks::Answer::no) {
            swept.kept += answer == NeededPacks::Answer::unknown ? 1U : 0U;
            if (owner > swept.last_id) {
                swept.last_id = owner;
            }
            continue;
        }
        const auto status = file_system_->status(pack_path(name));
        // A pack may be that of a new holder's unfinished backup.
        lock.throw_unless_held();
        file_system_->remove(pack_path(name));
        swept.packs += 1;
        swept.bytes += status ? status->taken() : 0;
    }
    swept.manifests = std::move(ids);
    return swept;
}

Repository::Swept Repository::remove(const Lock& lock, std::string_view backup_id) const {
    Removal removal(*this, lock);
    if (removal.withdraw({std::string(backup_id)}).empty()) {
        throw protected_error(*this, backup_id);
    }
    return removal.finish();
}

Repository::Swept Repository::discard_doubtful(const Lock& lock,
                                               std::string_view cluster_id) const {
    if (has_cluster(cluster_id)) {
        throw Error(ErrorCode::failed,
                    "cluster backup " + std::string(cluster_id) +
                        " is not discarded: its manifest is in repository " + directory_.string(),
                    "If it is to go, delete it.");
    }
    Swept swept;
    lock.exclusively([&] {
        lock.throw_unless_held();
        for (const std::string& part : parts_here(cluster_id)) {
            file_system_->remove(manifest_path(part));
        }
        swept = sweep(lock);
    });
    return swept;
}

}  // namespace hot_backup
