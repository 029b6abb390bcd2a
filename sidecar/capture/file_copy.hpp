// Makes one file of the node into extents, in as few bytes read as its rule allows.
//
// The same two steps serve a pass, which reads the file, and the end of a cut, where a part of it
// is in memory: plan_read() looks what of an earlier copy still holds, store_contents() makes the
// rest into extents. Both are called by several threads at once.
#pragma once

#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/capture/live_copy.hpp"
#include "sidecar/rabbitmq/file_rules.hpp"
#include "sidecar/rabbitmq/replica_chunks.hpp"
#include "sidecar/storage/node_file.hpp"

#include <atomic>

namespace hot_backup {

// So many of the last copied bytes tell whether a file still begins with its copy.
inline constexpr std::uint64_t anchor_size = 4096;
// Some entries of a version 1 queue's journal; no two journals of a queue begin with the same one.
inline constexpr std::uint64_t head_size = 64;

// What the image holds of a file. Never changed once it is made, so threads may share it.
struct FileCopy {
    // Of an earlier backup: parent_copy.hpp. It has neither head nor anchor, and only if it is
    // `up_to_date` the file is known to have these bytes.
    bool earlier = false;
    bool up_to_date = true;
    bool doubted = false;         // it looks up to date, and is compared all the same
    NodeFileStatus status;        // before it was read
    std::uint64_t size = 0;       // so many bytes are copied
    std::int64_t read_at_ns = 0;  // the wall clock before that
    std::uint64_t front = 0;      // of these bytes, from the first on, changed in place
    bool extendable = false;      // more bytes may be appended to this copy
    bool whole_entries = false;   // of a Raft log; see ReadPlan
    std::size_t front_extents = 0;
    std::uint64_t head_size = 0;  // of a truncated log: so many of its first bytes tell whether it
    Digest head;                  // is still the same one
    Digest anchor;                // of the last bytes behind `front`, if it is extendable
    std::vector<Extent> extents;
};
using FileCopyPtr = std::shared_ptr<const FileCopy>;

struct CopyTask {
    std::string path;
    CopyRule rule = CopyRule::in_place;
    bool highest = false;  // a message store's file that has the highest number of its directory
    FileCopyPtr before;    // an earlier copy, if there is one
};

// [0, front) and [from, size) are to be read; what lies in between is copied.
struct ReadPlan {
    std::uint64_t front = 0;
    std::uint64_t from = 0;
    std::uint64_t size = 0;      // the file's, less what a Raft log has allocated ahead
    bool whole_entries = false;  // `size` is where an entry of a Raft log ends
    bool only_grows = false;     // no byte of [from, size) will change, so it may be read later
    bool extendable = false;     // see FileCopy
    bool has_head = false;       // see FileCopy
    std::size_t block = 0;       // so much is read and stored at once
    std::string window;          // the last copied bytes before `from`, which the anchor covers
    ReplicaKind replica = ReplicaKind::none;
};
// `block_size`: of a large file.
ReadPlan plan_read(const Descriptor& file, const NodeFileStatus& status, const CopyTask& task,
                   std::size_t block_size);

// Into which blocks a file is cut. Where the earlier copy has an extent, that is one, whatever its
// size: so content is found again that has not changed. Of a file that has grown, the last ones are
// left out if they are short: they become one with what follows, or a file that grows bit by bit
// would have an extent for each bit.
class Blocks {
public:
    // `most`: bytes that fit into a buffer.
    Blocks(const FileCopyPtr& before, const ReadPlan& plan, std::size_t most);

    struct Block {
        std::size_t size = 0;
        const Extent* earlier = nullptr;  // null: none has exactly this place
    };
    // The one that begins at `offset`, and ends at `end` at the latest. Asked in order of offset.
    Block at(std::uint64_t offset, std::uint64_t end);

private:
    std::span<const Extent> extents_;
    const std::size_t block_;
    const std::size_t most_;
    std::size_t next_ = 0;
    std::uint64_t offset_ = 0;  // where that one begins
};
// Which of the extents, none before `first`, is the first of those at the end that are short: all
// together shorter than 1 MiB, and than `block`. Beyond the last 16 KiB, an extent counts only if
// it is at most twice as long as all that follows it, with the `added` bytes: so a byte is stored
// again a few times, not by every backup until its megabyte is full.
std::size_t begin_of_short_ones(std::span<const Extent> extents, std::size_t first,
                                std::size_t block, std::uint64_t added);

// Bytes of the file from `offset` on, valid until the next call; fewer than `size` only where the
// file ends. Nothing: they are known to be those of the earlier copy, which has an extent of them.
using Fetch =
    std::function<std::optional<std::string_view>(std::uint64_t offset, std::size_t size)>;

// What all threads share.
struct CopyContext {
    StoreBlock store;
    decltype(ReplicaStore::store) store_chunks;
    std::size_t block_size = 0;
    std::size_t new_block_size = 0;  // of what copy_file() stores anew; at most `block_size`
    std::atomic<bool> ended{false};  // nobody wants what is being read any more
    std::atomic<std::uint64_t> read_bytes{0};
};

// Stores what is to be read of a file, but for blocks that are the same in the earlier copy.
// Nothing when the file is shorter than `status` says.
std::shared_ptr<FileCopy> store_contents(CopyContext& context, const NodeFileStatus& status,
                                         const ReadPlan& plan, const FileCopyPtr& before,
                                         const Fetch& fetch);

// Fills the buffer from `offset` on, no faster than the limiter allows; less only where the file
// ends, or when nobody wants it any more.
std::string_view read_limited(const CopyContext& context, RateLimiter& limiter,
                              const Descriptor& file, const std::string& path, std::uint64_t offset,
                              std::span<char> buffer);

// A copy of a file as it is now. Nothing when it is gone, or shrinks meanwhile: then the kernel
// reports that, too. `buffer` has the size of a block.
FileCopyPtr copy_file(CopyContext& context, RateLimiter& limiter, CopyTask task,
                      std::span<char> buffer);

}  // namespace hot_backup
