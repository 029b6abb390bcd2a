#include "sidecar/storage/object/prefetcher.hpp"

#include <algorithm>

namespace hot_backup {

void Prefetcher::start(const std::string& key, ByteRange range,
                       const std::function<StoredObject()>& locate) {
    constexpr std::size_t most_objects = 1000;
    constexpr auto block = BlockCache::block_size;
    const std::lock_guard lock(mutex_);
    std::erase_if(requests_, [](const std::future<void>& request) {
        return request.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    });
    if (!objects_.contains(key)) {
        if (objects_.size() == most_objects) {
            objects_.clear();
        }
        objects_.emplace(key, locate());
    }
    const auto& object = objects_.at(key);
    const auto end = std::min(range.offset + range.size, object.size);
    if (range.offset < end) {
        fetch(object, range.offset / block, (end - 1) / block + 1);
    }
}

// One request for each run of blocks that the cache lacks.
void Prefetcher::fetch(const StoredObject& object, std::uint64_t first, std::uint64_t end) {
    constexpr std::size_t most_requests = 12;
    while (first < end && requests_.size() < most_requests) {
        auto reserved = blocks_.reserve(object, first, end - first);
        first += std::max<std::size_t>(reserved.blocks.size(), 1);
        if (!reserved.blocks.empty()) {
            requests_.push_back(std::async(
                std::launch::async,
                [this, gap = std::move(reserved)]() mutable { blocks_.read(std::move(gap)); }));
        }
    }
}

}  // namespace hot_backup
