// Prefetcher: loads parts of objects into the block cache before they are read, several at a time.
//
// Each request waits a round trip, during which a reader without it would do nothing. Thread-safe.
#pragma once

#include "sidecar/storage/file_system.hpp"
#include "sidecar/storage/object/block_cache.hpp"

#include <functional>

namespace hot_backup {

class Prefetcher {
public:
    // The cache outlives it. The destructor waits for the requests that are under way.
    explicit Prefetcher(BlockCache& blocks) : blocks_(blocks) {}

    // Does nothing while too many requests are under way. `locate` is called only for a new key,
    // and may throw. If the object was replaced since, its readers ignore the blocks.
    void start(const std::string& key, ByteRange range,
               const std::function<StoredObject()>& locate);

private:
    void fetch(const StoredObject& object, std::uint64_t first, std::uint64_t end);

    BlockCache& blocks_;
    std::mutex mutex_;
    std::map<std::string, StoredObject> objects_;  // by key
    std::vector<std::future<void>> requests_;
};

}  // namespace hot_backup
