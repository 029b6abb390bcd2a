// Parent copy: the parent backup's version of a file, from which the next copy starts.
//
// A file whose state matches the one the parent recorded is not read:
// docs/internals/consistency.md, "Incremental backups". For other files the parent's extents show
// which data need not be stored again and, for append-only files, where to resume.
#pragma once

#include "sidecar/capture/file_copy.hpp"

#include <map>

namespace hot_backup {

// Detects local file systems of the types known to record every file change. Not thread-safe.
class LocalFileSystems {
public:
    bool has(const NodeFileStatus& status, const std::string& path);

private:
    std::map<std::uint64_t, bool> by_device_;
};

// A file's current status and copy rule.
struct FileNow {
    CopyRule rule = CopyRule::in_place;
    NodeFileStatus status;
    std::int64_t read_at_ns = 0;  // wall clock time just before `status` was read
    bool trusted = false;  // file states are reliable for this parent, file system and file kind
};
// Creates a file's initial copy from the parent's entry; `up_to_date` if it need not be read.
std::shared_ptr<FileCopy> parent_copy(const FileEntry& earlier, const FileNow& now);

// The state by which the next backup recognizes the file. Omits the timestamps if the file changed
// less than `settled` before it was read, because another write might leave them unchanged.
std::optional<FileState> state_of(const FileCopy& copy, std::chrono::nanoseconds settled);

// Checks, by its last extents, that the parent's copy of an append-only file is still a prefix of
// the file and can be extended. Short trailing extents are dropped, to be stored again with the new
// data. Any other copy from the parent is marked as not extendable; the rest are returned as is.
// `block_size` is the block size for large files.
FileCopyPtr confirmed(const Descriptor& file, const NodeFileStatus& status, const CopyTask& task,
                      std::size_t block_size);

// Whether two copies of a file have different bytes at the same offsets.
bool is_other_content(const FileCopy& earlier, const FileCopy& now);

}  // namespace hot_backup
