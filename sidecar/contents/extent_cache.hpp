// Extent cache: the extents of a backup that were read last. While reads are sequential, it
// has the following extents fetched, and decompresses them on the spare cores.
#pragma once

#include "sidecar/repository/file_reader.hpp"
#include "sidecar/repository/format/decompressor.hpp"

#include <algorithm>
#include <functional>
#include <list>
#include <mutex>

namespace hot_backup {

// One extent of a file, which outlives it.
struct FileExtent {
    const FileEntry* file = nullptr;  // null: none
    std::size_t number = 0;

    const Extent& extent() const { return file->extents[number]; }
    bool operator==(const FileExtent&) const = default;
};

// Memory: 16 MiB, and a Decompressor. A command has one for each node of each open backup, so a
// cache that stays idle while others work is reduced to its last extent.
class ExtentCache {
public:
    // Called before each extent is read from the repository. May throw.
    using BeforeRead = std::function<void(FileExtent)>;
    // The extent that a sequential reader needs after this one, if any.
    using Successor = std::function<FileExtent(FileExtent)>;

    ExtentCache(ExtentReader reader, BeforeRead before_read, Successor successor);
    ~ExtentCache();

    // The result is valid until the next call. Throws like ExtentReader, but only for this extent.
    std::string_view content_of(FileExtent wanted);
    bool contains(FileExtent wanted) const;
    // As ExtentReader::prefetch().
    void prefetch(std::vector<const Extent*> extents) const {
        reader_.prefetch(std::move(extents));
    }

private:
    struct Cached {
        FileExtent source;
        std::string content;
    };

    std::optional<std::string> take_read_ahead(FileExtent wanted);
    void follow(FileExtent wanted);
    void prefetch_run();
    void read_ahead();
    std::string make_room(std::uint64_t size);
    void shrink_idle_caches();
    void shrink();

    mutable std::mutex mutex_;    // a cache of another thread may shrink this one
    std::uint64_t last_use_ = 0;  // the bytes that all caches had loaded by then
    ExtentReader reader_;
    BeforeRead before_read_;
    Successor successor_;
    std::list<Cached> cached_;  // most recently used first
    std::uint64_t cached_bytes_ = 0;

    // The current run of sequential reads.
    FileExtent expected_;
    std::uint64_t run_bytes_ = 0;
    FileExtent next_ahead_;
    std::uint64_t ahead_end_ = 0;   // the value of run_bytes_ on reaching next_ahead_
    std::deque<FileExtent> ahead_;  // in the decompressor
    std::optional<Decompressor> decompressor_;
    std::deque<FileExtent> prefetched_;   // and not reached yet
    std::uint64_t prefetched_bytes_ = 0;  // their stored size
};

}  // namespace hot_backup
