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

// Returns the backup's lists. A new one ends the current pack, and its copy begins the next.
// `earlier` is null without a parent. A first list from another day is rewritten, so that a corrupt
// list affects at most one day's backups.
std::vector<FileList> write_lists(const Repository& repository, PackWriter& packs,
                                  const FileSet& files, const ParentFiles* earlier,
                                  std::string_view backup_id,
                                  const std::function<void()>& after_sync);

void for_each_extent(const FileSet& files, const std::vector<FileList>& lists,
                     const std::function<void(const Extent&)>& take);
std::vector<PackUse> uses_of(const FileSet& files, const std::vector<FileList>& lists);

// Sets `files`, `bytes` and `stored_bytes`.
void add_up(const FileSet& files, Summary& summary);

}  // namespace hot_backup
