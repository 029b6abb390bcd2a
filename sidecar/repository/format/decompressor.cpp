#include "sidecar/repository/format/decompressor.hpp"

#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/format/pack.hpp"

#include <algorithm>
#include <system_error>

namespace hot_backup {

bool Decompressor::accepts(const Extent& extent) const noexcept {
    return wanted_threads_ > 0 && extent.encoding && extent.encoding->codec == zstd_codec;
}

bool Decompressor::is_full() const noexcept {
    constexpr std::uint64_t usual_extent = std::uint64_t{4} << 20;
    return pending_bytes_ >= (wanted_threads_ + 2) * usual_extent;
}

void Decompressor::push(const Extent& extent, std::string_view stored) {
    Job job{extent, std::string(stored), {}};
    if (const auto buffer = std::ranges::find(recycled_, extent.size, &std::string::size);
        buffer != recycled_.end()) {
        job.content = std::move(*buffer);
        recycled_.erase(buffer);
    }
    job.content.reserve(extent.size);
    pending_bytes_ += extent.size;
    start_threads();
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
    changed_.notify_one();
}

std::optional<std::string> Decompressor::pop() {
    std::unique_lock lock(mutex_);
    while (!jobs_.front().intact.has_value()) {
        if (started_ < jobs_.size()) {
            run_next(lock);
        } else {
            changed_.wait(lock);
        }
    }
    auto job = std::move(jobs_.front());
    jobs_.pop_front();
    --started_;
    pending_bytes_ -= job.extent.size;
    return job.intact == true ? std::optional(std::move(job.content)) : std::nullopt;
}

void Decompressor::recycle(std::string buffer) {
    constexpr std::size_t max_buffers = 2;
    if (!threads_.empty()) {
        recycled_.push_front(std::move(buffer));
        recycled_.resize(std::min(recycled_.size(), max_buffers));
    }
}

void Decompressor::start_threads() try {
    while (threads_.size() < wanted_threads_) {
        threads_.emplace_back([this](const std::stop_token& stop) {
            std::unique_lock lock(mutex_);
            while (changed_.wait(lock, stop, [this] { return started_ < jobs_.size(); }) &&
                   !stop.stop_requested()) {
                run_next(lock);
            }
        });
    }
} catch (const std::system_error&) {
    // The limit of threads is reached. pop() works without any.
    wanted_threads_ = static_cast<unsigned>(threads_.size());
}

void Decompressor::run_next(std::unique_lock<std::mutex>& lock) {
    Job& job = jobs_[started_++];
    lock.unlock();
    bool intact = false;
    try {
        intact = decompress_extent(job.stored, job.extent, job.content);
    } catch (const std::exception&) {
        job.content.clear();  // out of memory: the caller reads the extent again
    }
    lock.lock();
    job.intact = intact;
    changed_.notify_all();
}

}  // namespace hot_backup
