// Decompressor: decompresses and checks extents on the spare cores, first in, first out.
//
// One thread uses it and does all I/O, so storage sees the same reads in the same order as without
// it. That thread also decompresses while it waits. Memory: about 5 MiB for each core, and as much
// again.
#pragma once

#include "sidecar/base/ordered_work.hpp"
#include "sidecar/base/spare_cores.hpp"
#include "sidecar/repository/format/file_entry.hpp"

namespace hot_backup {

class Decompressor {
public:
    explicit Decompressor(unsigned threads = spare_cores()) : work_(threads) {}

    // Whether push() saves time: the extent is compressed with zstd, and there are threads.
    bool accepts(const Extent& extent) const noexcept;
    // Whether all threads have enough work.
    bool is_full() const noexcept;

    void push(const Extent& extent, std::string_view stored);
    // The content of the oldest extent. Nothing if it is corrupt: PackReader gives the error.
    std::optional<std::string> pop();
    // Takes a buffer for a later push(), which saves its page faults.
    void recycle(std::string buffer);

private:
    struct Job {
        Extent extent;
        std::string stored;
        std::string content;
        bool intact = false;
    };

    std::uint64_t pending_bytes_ = 0;
    std::deque<std::string> recycled_;
    std::deque<Job> jobs_;
    OrderedWork work_;
};

}  // namespace hot_backup
