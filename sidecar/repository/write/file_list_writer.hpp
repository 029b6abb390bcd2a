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

// Hands the lines of the one new list that is needed to `write`, in pieces of some MiB at most, and
// says how many lines that are. Returns how many of the earlier lists stay before it. No lines: it
// is all as before.
struct NextList {
    std::size_t kept = 0;
    std::uint64_t lines = 0;
};
// `earlier`: null when there is none. A first list of another day is written anew, so that damage
// to one harms the backups of a day at the most.
NextList write_next_list(const FileSet& files, const ParentFiles* earlier,
                         std::string_view backup_id,
                         const std::function<void(std::string_view lines)>& write);

}  // namespace hot_backup
