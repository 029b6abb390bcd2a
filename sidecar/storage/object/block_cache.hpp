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

    // A block that is here, or on its way; not valid when it is neither.
    std::shared_future<Block> find(const StoredObject& object, std::uint64_t number);

    // Blocks that whoever has this will read.
    struct Gap {
        StoredObject object;
        std::uint64_t first = 0;
        std::vector<std::promise<Block>> blocks;
        std::shared_future<Block> first_block;
    };
    // Those from `first` on that are neither here nor on their way, at most `count`; none when the
    // first one is.
    Gap reserve(const StoredObject& object, std::uint64_t first, std::uint64_t count);
    // In one request. What it throws, all get who wait for one of the blocks.
    void read(Gap gap);

private:
    using Id = std::pair<std::string, std::uint64_t>;  // of the object's content, and the number
    struct Entry {
        Id id;
        std::shared_future<Block> block;
        std::uint64_t memory;
    };
    static Id id_of(const StoredObject& object, std::uint64_t number);
    void forget(std::list<Entry>::iterator entry);

    ObjectStore& store_;
    std::mutex mutex_;
    std::list<Entry> entries_;  // the last used one first
    std::uint64_t memory_ = 0;
    std::map<Id, std::list<Entry>::iterator> places_;
};

}  // namespace hot_backup
