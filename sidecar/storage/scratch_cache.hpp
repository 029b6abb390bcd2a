// Scratch cache: keeps content that this process will read again in a scratch file, by its digest.
//
// It takes at most half of the free space above the reserve of the running nodes, and frees all of
// it as soon as the disk runs short, even while the process is idle. Beside a node whose reserve is
// unknown, it takes only what the user allows. A failure of its file is only a cache miss.
// Thread-safe.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/storage/scratch_file.hpp"
#include "sidecar/storage/scratch_location.hpp"

#include <map>
#include <mutex>
#include <thread>

namespace hot_backup {

class DiskGuard;

class ScratchCache {
public:
    using Notice = std::function<void(const std::string& text)>;

    // It is off until this is called. If a lack of space causes much rereading, `notice` gets the
    // reason and the remedy: once, and only in the calling thread.
    void configure(const ScratchOptions& options, Notice notice = {});

    // Called each time `content` was read from its source. Stores it if that pays and it fits.
    void offer(const Digest& digest, std::string_view content);
    bool contains(const Digest& digest);
    // As ScratchFile::read(). Nothing: the content has to be read from its source.
    std::optional<std::uint64_t> read(const Digest& digest, ByteRange range, std::string& pages);

    // Frees its space and starts afresh.
    void clear();
    // Frees its space if that is on the disk of `path`, and returns whether it did.
    bool make_room_at(const Path& path);

    // Why content was last rejected or dropped; empty if none was.
    std::string obstacle();

private:
    using Key = decltype(Digest::bytes);

    friend ScratchCache& scratch_cache();
    explicit ScratchCache(DiskGuard& guard) : guard_(guard) {}

    bool is_worth_storing(bool is_reread) const;
    void store(const Digest& digest, std::string_view content);
    void require_known_reserves();
    void count_rereading(std::uint64_t size);
    std::uint64_t spare_space();
    void watch_disk();
    void drop(const Error& reason);

    DiskGuard& guard_;
    std::mutex mutex_;
    ScratchOptions options_;
    Notice notice_;
    std::thread::id notice_thread_;
    Path directory_;  // chosen when it is first needed
    bool has_failed_ = false;
    std::optional<Error> obstacle_;
    std::uint64_t offered_bytes_ = 0;
    std::uint64_t reread_bytes_ = 0;
    std::map<Key, int> times_offered_;
    std::optional<ScratchFile> file_;
    std::map<Key, ScratchFile::Entry> entries_;
    std::jthread watcher_;  // last, so that it ends first
};

ScratchCache& scratch_cache();

}  // namespace hot_backup
