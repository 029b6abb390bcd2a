// File table: all files of a backup, in memory. The tables of successive backups share their common
// lists, so each costs about as much as its changes.
#pragma once

#include "sidecar/repository/format/file_lists.hpp"

#include <deque>
#include <span>

namespace hot_backup {

struct FileTable {
    struct List {
        FileList stored;
        std::deque<ListedFile> lines;
        std::shared_ptr<const List> previous;
        // The result of applying this list to the previous ones.
        std::vector<const FileEntry*> files;
        std::uint64_t bytes = 0;
        std::uint64_t stored_bytes = 0;
    };
    std::vector<std::shared_ptr<const List>> lists;

    // Ordered by path.
    std::span<const FileEntry* const> files() const;
    // Null if there is none.
    const FileEntry* find(std::string_view path) const;
    bool has_list(const FileList& list) const;
};

struct FileChange {
    const FileEntry* before = nullptr;  // null: the file was added
    const FileEntry* after = nullptr;   // null: it was deleted

    const FileEntry& either() const { return after != nullptr ? *after : *before; }
};

// Ordered by path. Both tables outlive the result.
std::vector<FileChange> changes_between(const FileTable& earlier, const FileTable& later);

}  // namespace hot_backup
