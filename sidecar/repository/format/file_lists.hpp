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
    std::vector<Extent> copy;     // the same in another pack: many backups need a list
    bool operator==(const FileList&) const = default;
};

struct ListedFile {
    FileEntry entry;
    bool gone = false;     // earlier lists had it; of the entry only the path counts
    std::size_t list = 0;  // which of the lists says so
};

using OpenPack = std::function<PackReader(const std::string& name)>;

// Memory: 1 MiB a list.
class FileListsReader {
public:
    // `backup_id`: whose lists they are.
    FileListsReader(OpenPack open_pack, std::vector<FileList> lists, std::string backup_id);
    ~FileListsReader();
    FileListsReader(FileListsReader&&) noexcept;
    FileListsReader& operator=(FileListsReader&&) noexcept;

    // In order of path. Throws BadField, and Error as PackReader where neither a list nor its copy
    // can be read.
    std::optional<ListedFile> next();
    // Why a copy was read in the place of a list; empty when none was.
    const std::string& damage() const noexcept { return *damage_; }

private:
    class Cursor;
    std::unique_ptr<std::string> damage_;  // each cursor has its address
    std::vector<std::unique_ptr<Cursor>> cursors_;
};

}  // namespace hot_backup
