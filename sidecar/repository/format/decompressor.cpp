#include "sidecar/repository/format/decompressor.hpp"

#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/format/pack.hpp"

#include <algorithm>

namespace hot_backup {

bool Decompressor::accepts(const Extent& extent) const noexcept {
    return work_.threads() > 0 && extent.encoding && extent.encoding->codec == zstd_codec;
}

bool Decompressor::is_full() const noexcept {
    constexpr std::uint64_t usual_extent = std::uint64_t{4} << 20;
    return pending_bytes_ >= (work_.threads() + 2) * usual_extent;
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
    work_.push([&queued = jobs_.emplace_back(std::move(job))] {
        queued.intact = decompress_extent(queued.stored, queued.extent, queued.content);
    });
}

std::optional<std::string> Decompressor::pop() {
    work_.pop();
    auto job = std::move(jobs_.front());
    jobs_.pop_front();
    pending_bytes_ -= job.extent.size;
    return job.intact ? std::optional(std::move(job.content)) : std::nullopt;
}

void Decompressor::recycle(std::string buffer) {
    constexpr std::size_t max_buffers = 2;
    if (!buffer.empty()) {
        recycled_.push_front(std::move(buffer));
        recycled_.resize(std::min(recycled_.size(), max_buffers));
    }
}

}  // namespace hot_backup
