#include "sidecar/storage/object/block_cache.hpp"

#include "sidecar/base/cache_size.hpp"

#include <malloc.h>
#include <algorithm>
#include <atomic>

namespace hot_backup {
namespace {

constexpr std::uint64_t most_memory = std::uint64_t{48} << 20;
// The memory overhead of a cache entry.
constexpr std::uint64_t entry_memory = 500;

// An evicted block stays in the malloc arena of its thread, where other threads cannot reuse it.
void return_evicted_memory([[maybe_unused]] std::uint64_t fetched_bytes) {
#ifdef __GLIBC__
    static std::atomic<std::uint64_t> since_trim = 0;
    if ((since_trim += fetched_bytes) >= most_memory) {
        since_trim = 0;
        ::malloc_trim(0);
    }
#endif
}

}  // namespace

BlockCache::Id BlockCache::id_of(const StoredObject& object, std::uint64_t number) {
    return {object.key + '\n' + object.tag, number};
}

std::shared_future<BlockCache::Block> BlockCache::find(const StoredObject& object,
                                                       std::uint64_t number) {
    const std::lock_guard lock(mutex_);
    const auto place = places_.find(id_of(object, number));
    if (place == places_.end()) {
        return {};
    }
    entries_.splice(entries_.begin(), entries_, place->second);
    return place->second->block;
}

BlockCache::Gap BlockCache::reserve(const StoredObject& object, std::uint64_t first,
                                    std::uint64_t count) {
    const std::lock_guard lock(mutex_);
    Gap gap{object, first, {}, {}};
    const auto end = std::min(first + count, object.size / block_size + 1);
    for (auto number = first; number < end; ++number) {
        auto id = id_of(object, number);
        if (places_.contains(id)) {
            break;
        }
        gap.blocks.emplace_back();
        const auto memory = entry_memory + std::min(block_size, object.size - number * block_size);
        gap.buffers.emplace_back().reserve(memory - entry_memory);
        entries_.push_front({id, gap.blocks.back().get_future().share(), memory});
        memory_ += memory;
        places_.emplace(std::move(id), entries_.begin());
    }
    if (!gap.blocks.empty()) {
        gap.first_block = places_.at(id_of(object, first))->block;
    }
    while (memory_ > cache_size(most_memory) && entries_.size() > gap.blocks.size()) {
        forget(std::prev(entries_.end()));
    }
    gap.response.reserve(gap.blocks.size() * block_size);
    return gap;
}

void BlockCache::forget(std::list<Entry>::iterator entry) {
    memory_ -= entry->memory;
    places_.erase(entry->id);
    entries_.erase(entry);
}

void BlockCache::read(Gap gap) {
    return_evicted_memory(gap.blocks.size() * block_size);
    try {
        auto& bytes = gap.response;
        bytes.resize(gap.blocks.size() * block_size);
        bytes.resize(store_.read(gap.object.key, gap.first * block_size, bytes));
        for (std::size_t index = 0; index < gap.blocks.size(); ++index) {
            const auto begin = std::min<std::size_t>(index * block_size, bytes.size());
            auto& block = gap.buffers[index].assign(bytes, begin, block_size);
            gap.blocks[index].set_value(std::make_shared<const std::string>(std::move(block)));
        }
    } catch (...) {
        {
            // Whoever asks later tries again.
            const std::lock_guard lock(mutex_);
            for (std::size_t index = 0; index < gap.blocks.size(); ++index) {
                if (const auto place = places_.find(id_of(gap.object, gap.first + index));
                    place != places_.end()) {
                    forget(place->second);
                }
            }
        }
        for (auto& block : gap.blocks) {
            block.set_exception(std::current_exception());
        }
    }
}

}  // namespace hot_backup
