// Reads the content of one file of a backup as a stream, checked extent by extent.
#pragma once

#include "sidecar/repository/repository.hpp"

namespace hot_backup {

// Reads extents of a backup in any order, and keeps the last pack open.
class ExtentReader {
public:
    // As for FileReader.
    ExtentReader(const Repository& repository, std::string backup_id)
        : repository_(repository), backup_id_(std::move(backup_id)) {}

    // The content of an extent of the file `path`, valid until the next call. Errors as of
    // FileReader::next().
    std::string_view read(const std::string& path, const Extent& extent);
    // Its stored bytes, checked. Errors as of PackReader.
    std::string_view read_stored(const Extent& extent) { return pack_of(extent).read(extent); }
    // As FileSystem::prefetch(), for those that are in the open pack. Throws only an interrupt.
    void prefetch(std::vector<const Extent*> extents) const;
    // Frees the open pack and its buffers, until the next read.
    void close_pack() { pack_.reset(); }

private:
    PackReader& pack_of(const Extent& extent);

    const Repository& repository_;
    std::string backup_id_;
    std::optional<PackReader> pack_;
};

class FileReader {
public:
    // The repository outlives the reader. `backup_id` is the backup whose entry it is; empty:
    // nobody knows, and then one that was deleted looks damaged.
    FileReader(const Repository& repository, FileEntry entry, std::string backup_id = {});

    const FileEntry& entry() const noexcept { return entry_; }

    // The next piece of the content (never empty, at most an extent: 16 MiB), valid until the next
    // call; nothing at the end. Error damaged: the bytes are not what was written; it names file,
    // pack and offset. Error not_found: the backup was deleted meanwhile. Error failed: this
    // version cannot read them.
    std::optional<std::string_view> next();

private:
    ExtentReader extents_;
    FileEntry entry_;
    std::size_t next_extent_ = 0;
};

}  // namespace hot_backup
