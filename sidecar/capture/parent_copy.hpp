// Parent copy: the parent backup's version of a file, from which the next copy starts.
//
// A file whose state matches the one the parent recorded is not read:
// docs/internals/consistency.md, "Incremental backups". For other files the parent's extents show
// which data need not be stored again and, for append-only files, where to resume.
#pragma once

#include "sidecar/capture/file_copy.hpp"

#include <map>

namespace hot_backup {

// Which file systems are on a disk of this machine and write down each change of a file: those that
// are known for it. Used by one thread.
class LocalFileSystems {
public:
    bool has(const NodeFileStatus& status, const std::string& path);

private:
    std::map<std::uint64_t, bool> by_device_;
};

// How a file is looked at now.
struct FileNow {
    CopyRule rule = CopyRule::in_place;
    NodeFileStatus status;
    std::int64_t read_at_ns = 0;  // the wall clock before that was asked for
    bool trusted = false;  // states mean something: the backup, the file system, the kind of file
};
// The copy that a file begins with; `up_to_date` if the file is not to be read.
std::shared_ptr<FileCopy> parent_copy(const FileEntry& earlier, const FileNow& now);

// By what the file is to be known again. Without its times where it was written to so shortly
// before it was read that the next write may have left them as they were: `settled`.
std::optional<FileState> state_of(const FileCopy& copy, std::chrono::nanoseconds settled);

// What an earlier backup has of a file that only grows can be added to when the file still begins
// with it: that is looked up here, by its last extents. Those that are short are left to be stored
// anew, together with what follows. Any other copy is returned as it is.
// `block_size`: of a large file.
FileCopyPtr confirmed(const Descriptor& file, const NodeFileStatus& status, const CopyTask& task,
                      std::size_t block_size);

// Whether two copies of a file have other bytes at the same places.
bool is_other_content(const FileCopy& earlier, const FileCopy& now);

}  // namespace hot_backup
