// Scratch file: an unnamed, append-only temporary file, which the kernel frees when the process
// ends. Each page is encrypted and authenticated with a key that exists only in memory.
#pragma once

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/ordered_work.hpp"
#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// Not thread-safe. All functions throw Error. A spare core writes up to 4 MiB in the background, so
// a later call may report a failed write.
class ScratchFile {
public:
    // Small, because reading one message decrypts every page that it touches.
    static constexpr std::uint64_t page_size = 2048;

    // The location of what one append() has written.
    struct Entry {
        std::uint64_t position = 0;
        std::uint64_t size = 0;
    };

    explicit ScratchFile(Path directory);

    std::uint64_t size() const noexcept { return size_; }

    Entry append(std::string_view content);
    // Replaces `pages` with the entry's pages that overlap `range`, which begins within the entry.
    // Returns their offset in the entry.
    std::uint64_t read(Entry entry, ByteRange range, std::string& pages);

private:
    struct Write {
        std::uint64_t position = 0;
        std::string sealed;
        std::optional<std::uint64_t> writeback_from = {};
        int error = 0;
    };

    void perform(Write& write) const noexcept;
    // Returns the buffer of that write.
    std::string await_oldest_write();

    Path directory_;
    Descriptor file_;
    AuthenticatedCipher cipher_{Secret::random()};
    std::uint64_t size_ = 0;
    std::string sealed_;  // the pages of one read
    std::deque<Write> writes_;
    OrderedWork writer_;  // last, so that it ends first
};

}  // namespace hot_backup
