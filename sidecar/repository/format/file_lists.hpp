// File lists: record the files of a backup. docs/internals/format.md, "Lists of files".
//
// A list has file lines sorted by path. A backup names several lists, oldest first, and the last
// line for a path wins. So a backup records what changed and shares the rest with its parent. No
// list is longer than a quarter of the one before it, so there are few.
#pragma once

#include "sidecar/repository/format/file_line.hpp"
#include "sidecar/repository/format/pack.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct FileList {
    std::uint64_t lines = 0;
    std::vector<Extent> extents;  // each has whole lines
    std::vector<Extent> copy;     // a duplicate in another pack: many backups depend on a list
    bool operator==(const FileList&) const = default;
};

struct ListedFile {
    FileEntry entry;
    bool gone = false;     // deleted since an earlier list; only entry.path is meaningful
    std::size_t list = 0;  // index of the list that contains this line
};

using OpenPack = std::function<PackReader(const std::string& name)>;

// Merges the file lists of a backup. Memory: 1 MiB per list.
class FileListsReader {
public:
    // `backup_id`: the backup that the lists belong to.
    FileListsReader(OpenPack open_pack, std::vector<FileList> lists, std::string backup_id);
    ~FileListsReader();
    FileListsReader(FileListsReader&&) noexcept;
    FileListsReader& operator=(FileListsReader&&) noexcept;

    // Returns the next file in path order. Throws BadField, or like PackReader if neither a list
    // nor its copy can be read.
    std::optional<ListedFile> next();
    // Why a copy was read in the place of a list; empty when none was.
    const std::string& damage() const noexcept { return *damage_; }

private:
    class Cursor;
    std::unique_ptr<std::string> damage_;  // on the heap because the cursors point to it
    std::vector<std::unique_ptr<Cursor>> cursors_;
};

}  // namespace hot_backup
