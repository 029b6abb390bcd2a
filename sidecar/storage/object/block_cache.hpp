// Block cache: caches blocks read from objects, as the kernel's page cache does for files.
//
// A repository reads extents of a few kilobytes, and a request for one takes as long as for a
// megabyte. Each block is fetched once, even if several threads need it at the same time.
#pragma once

#include "sidecar/storage/object_store.hpp"

#include <cstdint>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace hot_backup {

class BlockCache {
public:
    static constexpr std::uint64_t block_size = std::uint64_t{256} << 10;
    using Block = std::shared_ptr<const std::string>;

    explicit BlockCache(ObjectStore& store) : store_(store) {}

    // Returns a block that is cached or being fetched; otherwise an invalid future.
    std::shared_future<Block> find(const StoredObject& object, std::uint64_t number);

    // Reserved blocks, which the holder must fetch with read().
    struct Gap {
        StoredObject object;
        std::uint64_t first = 0;
        std::vector<std::promise<Block>> blocks;
        std::shared_future<Block> first_block;
        // Allocated by the thread that reserves. malloc has an arena for each thread that reads
        // ahead, and each would grow to the size of the cache.
        std::string response = {};
        std::vector<std::string> buffers = {};
    };
    // Reserves up to `count` blocks from `first` on that are neither cached nor being fetched.
    // Reserves none if block `first` already is.
    Gap reserve(const StoredObject& object, std::uint64_t first, std::uint64_t count);
    // Fetches the blocks in one request. An exception reaches every thread that waits for one.
    void read(Gap gap);

private:
    using Id = std::pair<std::string, std::uint64_t>;  // object content ID, block number
    struct Entry {
        Id id;
        std::shared_future<Block> block;
        std::uint64_t memory;
    };
    static Id id_of(const StoredObject& object, std::uint64_t number);
    void forget(std::list<Entry>::iterator entry);

    ObjectStore& store_;
    std::mutex mutex_;
    std::list<Entry> entries_;  // most recently used first
    std::uint64_t memory_ = 0;
    std::map<Id, std::list<Entry>::iterator> places_;
};

}  // namespace hot_backup
