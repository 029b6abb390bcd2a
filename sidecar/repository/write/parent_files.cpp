#include "sidecar/repository/write/parent_files.hpp"

#include "sidecar/repository/pack_damage.hpp"

#include <algorithm>
#include <unordered_map>

namespace hot_backup {

ParentFiles::ParentFiles(ManifestReader manifest)
    : id_(manifest.backup_id()), lists_(manifest.lists()) {
    // With room for those that are gone.
    listed_.reserve(manifest.summary().files * 5 / 4);
    while (auto file = manifest.next_listed()) {
        listed_.push_back(std::move(*file));
    }
}

std::optional<std::string> newest_of_node(const Repository& repository,
                                          const std::vector<std::string>& manifests,
                                          std::string_view node) {
    for (auto id = manifests.rbegin(); id != manifests.rend(); ++id) {
        if (repository.node_of(*id) == node) {
            return *id;
        }
    }
    return std::nullopt;
}

void ParentFiles::leave(const std::function<bool(const FileEntry&, const Extent&)>& is_left) {
    for (ListedFile& listed : listed_) {
        for (Extent& extent : listed.entry.extents) {
            if (is_left(listed.entry, extent)) {
                extent.digest = {};
            }
        }
    }
}

std::set<std::string> ParentFiles::leave_unusable(const Repository& repository) {
    std::unordered_map<std::string, std::uint64_t> ends;
    const auto note = [&](const Extent& extent) {
        auto& end = ends[extent.pack.text()];
        end = std::max(end, extent.offset + extent.stored_size());
    };
    for (const FileList& list : lists_) {
        std::ranges::for_each(list.extents, note);
        std::ranges::for_each(list.copy, note);
    }
    const auto packs_of_lists = ends;
    for (const ListedFile& file : listed_) {
        std::ranges::for_each(file.entry.extents, note);
    }
    UsablePacks usable(repository);
    std::set<std::string> unusable;
    for (const auto& [pack, end] : ends) {
        if (!usable.is_usable(pack, end)) {
            unusable.insert(pack);
            if (packs_of_lists.contains(pack)) {
                lists_.clear();
            }
        }
    }
    if (!unusable.empty()) {
        leave([&](const FileEntry&, const Extent& extent) {
            return unusable.contains(extent.pack.text());
        });
    }
    std::erase_if(unusable, [&](const std::string& pack) { return usable.is_archived(pack); });
    return unusable;
}

const FileEntry* ParentFiles::find(std::string_view path) const {
    const auto found = std::ranges::lower_bound(listed_, path, {}, [](const ListedFile& file) {
        return std::string_view(file.entry.path);
    });
    return found != listed_.end() && found->entry.path == path && !found->gone ? &found->entry
                                                                               : nullptr;
}

}  // namespace hot_backup
