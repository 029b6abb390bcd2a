#include "sidecar/capture/image_entries.hpp"

#include "sidecar/base/error.hpp"

namespace hot_backup {
namespace {

Origin origin_of(std::string path, const NodeFileStatus& status) {
    const std::chrono::nanoseconds mtime(status.mtime_ns);
    return {std::move(path), status.mode,
            Timestamp(std::chrono::floor<std::chrono::microseconds>(mtime))};
}

void add_entries(WatchedTree& tree, const Directory& directory, std::chrono::nanoseconds settled,
                 std::vector<FileEntry>& entries) {
    const std::string path = WatchedTree::image_path_of(directory);
    const std::string origin = WatchedTree::origin_of(directory);
    entries.push_back({path, "directory", 0, origin_of(origin, directory.status), {}, {}});
    for (const auto& [name, file] : directory.files) {
        const FileCopy& copy = *file->copy;
        FileEntry& entry =
            entries.emplace_back(file_entry(path_in(path, name), path_in(origin, name), copy));
        if (is_known_kind(entry.path) && tree.is_local(copy.status, WatchedTree::path_of(*file))) {
            entry.state = state_of(copy, settled);
        }
    }
    for (const auto& [name, link] : directory.links) {
        entries.push_back({path_in(path, name),
                           "symlink",
                           0,
                           origin_of(path_in(origin, name), link.status),
                           {},
                           link.target});
    }
    for (const auto& [name, child] : directory.directories) {
        add_entries(tree, *child, settled, entries);
    }
}

std::size_t count_entries(const Directory& directory) {
    std::size_t count = 1 + directory.files.size() + directory.links.size();
    for (const auto& [name, child] : directory.directories) {
        count += count_entries(*child);
    }
    return count;
}

}  // namespace

FileEntry file_entry(std::string path, std::string origin, const FileCopy& copy) {
    if (!copy.up_to_date) {
        throw Error(ErrorCode::failed, "the file " + origin + " was not copied", bug_hint);
    }
    return {std::move(path), "data", copy.size, origin_of(std::move(origin), copy.status),
            copy.extents,    {}};
}

void add_entries(WatchedTree& tree, std::chrono::nanoseconds settled,
                 std::vector<FileEntry>& entries) {
    for (const auto& root : tree.roots()) {
        entries.reserve(entries.size() + count_entries(*root));
        add_entries(tree, *root, settled, entries);
    }
}

}  // namespace hot_backup
