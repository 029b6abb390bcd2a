#include "sidecar/contents/shared_lists.hpp"

#include <algorithm>
#include <mutex>

namespace hot_backup {
namespace {

std::mutex parsed_lists_mutex;
std::vector<std::weak_ptr<const FileTable::List>> parsed_lists;

FileTable lists_in_use() {
    const std::scoped_lock lock(parsed_lists_mutex);
    std::erase_if(parsed_lists, [](const auto& list) { return list.expired(); });
    FileTable known;
    for (const auto& list : parsed_lists) {
        if (auto in_use = list.lock()) {
            known.lists.push_back(std::move(in_use));
        }
    }
    return known;
}

}  // namespace

FileTable read_sharing_lists(ManifestReader manifest) {
    const auto known = lists_in_use();
    auto table = manifest.read_table(known);
    const std::scoped_lock lock(parsed_lists_mutex);
    for (const auto& list : table.lists) {
        // In format 1, the manifest itself has the files, so no extent identifies their list.
        const bool is_stored = !list->stored.extents.empty();
        if (is_stored && !std::ranges::contains(known.lists, list)) {
            parsed_lists.emplace_back(list);
        }
    }
    return table;
}

}  // namespace hot_backup
