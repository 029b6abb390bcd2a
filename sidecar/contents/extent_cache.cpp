#include "sidecar/contents/extent_cache.hpp"

#include "sidecar/base/cache_size.hpp"

#include <algorithm>
#include <atomic>
#include <set>
#include <utility>

namespace hot_backup {
namespace {

struct ExtentCaches {
    std::mutex mutex;
    std::set<ExtentCache*> open;
    std::atomic<std::uint64_t> loaded_bytes = 0;
};

ExtentCaches& extent_caches() {
    static ExtentCaches caches;
    return caches;
}

}  // namespace

ExtentCache::ExtentCache(ExtentReader reader, BeforeRead before_read, Successor successor)
    : reader_(std::move(reader)),
      before_read_(std::move(before_read)),
      successor_(std::move(successor)) {
    const std::lock_guard lock(extent_caches().mutex);
    extent_caches().open.insert(this);
}

ExtentCache::~ExtentCache() {
    const std::lock_guard lock(extent_caches().mutex);
    extent_caches().open.erase(this);
}

std::string_view ExtentCache::content_of(FileExtent wanted) {
    const std::lock_guard lock(mutex_);
    const auto cached = std::ranges::find(cached_, wanted, &Cached::source);
    if (cached != cached_.end()) {
        cached_.splice(cached_.begin(), cached_, cached);
    } else {
        extent_caches().loaded_bytes += wanted.extent().size;
        shrink_idle_caches();
        auto buffer = make_room(wanted.extent().size);
        if (auto content = take_read_ahead(wanted)) {
            decompressor_->recycle(std::exchange(buffer, std::move(*content)));
        } else {
            before_read_(wanted);
            buffer = reader_.read(wanted.file->path, wanted.extent());
        }
        cached_bytes_ += buffer.size();
        cached_.push_front({wanted, std::move(buffer)});
    }
    if (cached == cached_.end() || wanted == expected_) {
        follow(wanted);
    }
    last_use_ = extent_caches().loaded_bytes;
    return cached_.front().content;
}

bool ExtentCache::contains(FileExtent wanted) const {
    const std::lock_guard lock(mutex_);
    return std::ranges::contains(cached_, wanted, &Cached::source);
}

std::optional<std::string> ExtentCache::take_read_ahead(FileExtent wanted) {
    std::optional<std::string> content;
    for (; std::ranges::contains(ahead_, wanted); ahead_.pop_front()) {
        content = decompressor_->pop();
    }
    return content;
}

// An extent without a successor, such as an index, does not interrupt a run.
void ExtentCache::follow(FileExtent wanted) {
    const auto successor = successor_(wanted);
    if (successor.file == nullptr && wanted != expected_) {
        return;
    }
    if (std::exchange(expected_, successor) == wanted) {
        run_bytes_ += wanted.extent().size;
    } else {
        run_bytes_ = ahead_end_ = 0;
    }
    constexpr std::uint64_t min_run = std::uint64_t{4} << 20;
    if (!prefetched_.empty() && prefetched_.front() == wanted) {
        prefetched_bytes_ -= wanted.extent().stored_size();
        prefetched_.pop_front();
    } else {
        prefetched_.clear();
        prefetched_bytes_ = 0;
    }
    if (run_bytes_ > min_run) {
        prefetch_run();
        read_ahead();
    }
}

// Keeps several requests under way, each large enough to be worth its price. The lead is a third of
// the storage's cache, which also holds what has just been read.
void ExtentCache::prefetch_run() {
    constexpr std::uint64_t max_lead = std::uint64_t{16} << 20;
    constexpr std::uint64_t min_step = std::uint64_t{4} << 20;
    const auto lead = std::min(run_bytes_, cache_size(max_lead));
    auto next = prefetched_.empty() ? expected_ : successor_(prefetched_.back());
    while (next.file != nullptr && prefetched_bytes_ + min_step <= lead) {
        std::vector<const Extent*> step;
        const auto step_end = prefetched_bytes_ + min_step;
        for (; next.file != nullptr && prefetched_bytes_ < step_end; next = successor_(next)) {
            step.push_back(&next.extent());
            prefetched_.push_back(next);
            prefetched_bytes_ += next.extent().stored_size();
        }
        reader_.prefetch(std::move(step));
    }
}

// Reads ahead no more than the run has read so far, which bounds the waste if the run ends.
void ExtentCache::read_ahead() {
    constexpr std::uint64_t max_lead = std::uint64_t{64} << 20;
    if (!decompressor_) {
        // Decompression is at most a third of a reader's work, and each thread costs up to 9 MB.
        decompressor_.emplace(std::min(spare_cores(), 3U));
    }
    if (ahead_end_ <= run_bytes_) {
        for (; !ahead_.empty(); ahead_.pop_front()) {
            decompressor_->pop();
        }
        next_ahead_ = expected_;
        ahead_end_ = run_bytes_;
    }
    while (next_ahead_.file != nullptr && !decompressor_->is_full() &&
           ahead_end_ - run_bytes_ < std::min(run_bytes_, max_lead)) {
        const auto next = std::exchange(next_ahead_, successor_(next_ahead_));
        ahead_end_ += next.extent().size;
        if (!decompressor_->accepts(next.extent())) {
            continue;
        }
        before_read_(next);
        try {
            decompressor_->push(next.extent(), reader_.read_stored(next.extent()));
            ahead_.push_back(next);
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            next_ahead_ = {};  // reported if the extent is needed
        }
    }
}

// Returns an evicted buffer of the same size, if there is one: reusing it saves page faults.
std::string ExtentCache::make_room(std::uint64_t size) {
    constexpr std::uint64_t max_bytes = std::uint64_t{16} << 20;
    constexpr std::size_t max_entries = 256;
    std::string buffer;
    while (!cached_.empty() &&
           (cached_bytes_ + size > cache_size(max_bytes) || cached_.size() >= max_entries)) {
        cached_bytes_ -= cached_.back().content.size();
        if (cached_.back().content.size() == size) {
            buffer = std::move(cached_.back().content);
        }
        cached_.pop_back();
    }
    return buffer;
}

void ExtentCache::shrink_idle_caches() {
    // The members of a cluster that are read in turns must not empty each other's caches.
    constexpr std::uint64_t idle_bytes = std::uint64_t{48} << 20;
    auto& caches = extent_caches();
    const std::lock_guard lock(caches.mutex);
    for (auto* other : caches.open) {
        if (other == this) {
            continue;
        }
        const std::unique_lock unused(other->mutex_, std::try_to_lock);
        if (unused && caches.loaded_bytes - other->last_use_ > idle_bytes) {
            other->shrink();
        }
    }
}

// The last result of content_of() stays valid.
void ExtentCache::shrink() {
    for (; cached_.size() > 1; cached_.pop_back()) {
        cached_bytes_ -= cached_.back().content.size();
    }
    decompressor_.reset();
    ahead_.clear();
    run_bytes_ = ahead_end_ = 0;
    reader_.close_pack();
}

}  // namespace hot_backup
