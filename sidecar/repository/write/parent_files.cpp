#include "sidecar/repository/write/parent_files.hpp"

#include <algorithm>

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
        const auto found = repository.node_of(*id);
        if (found.empty()) {
            break;
        }
        if (found == node) {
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

const FileEntry* ParentFiles::find(std::string_view path) const {
    const auto found = std::ranges::lower_bound(listed_, path, {}, [](const ListedFile& file) {
        return std::string_view(file.entry.path);
    });
    return found != listed_.end() && found->entry.path == path && !found->gone ? &found->entry
                                                                               : nullptr;
}

}  // namespace hot_backup
