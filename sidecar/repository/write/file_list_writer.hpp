// File list writer: records the files that changed since the parent backup, merged with as many of
// the parent's short lists as keeps the number of lists small.
#pragma once

#include "sidecar/repository/write/parent_files.hpp"

#include <functional>
#include <set>
#include <string_view>

namespace hot_backup {

struct ByPath {
    using is_transparent = void;
    bool operator()(const FileEntry& a, const FileEntry& b) const { return a.path < b.path; }
    bool operator()(const FileEntry& a, std::string_view b) const { return a.path < b; }
    bool operator()(std::string_view a, const FileEntry& b) const { return a < b.path; }
};
using FileSet = std::set<FileEntry, ByPath>;

// The result of write_next_list(): how many earlier lists are kept before the new list, and the new
// list's line count. No lines means that nothing changed.
struct NextList {
    std::size_t kept = 0;
    std::uint64_t lines = 0;
};
// Passes the new list's lines to `write`, in chunks of at most a few MiB. `earlier` is null without
// a parent. A first list from another day is rewritten, so that a corrupt list affects at most one
// day's backups.
NextList write_next_list(const FileSet& files, const ParentFiles* earlier,
                         std::string_view backup_id,
                         const std::function<void(std::string_view lines)>& write);

}  // namespace hot_backup
