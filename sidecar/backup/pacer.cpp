#include "sidecar/backup/pacer.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t fewest_paced_bytes = std::uint64_t{4} << 20;
// A small backup is not drawn out: that would delay its instant, and gain nothing.
constexpr double lowest_paced_rate = 32 << 20;
// Above this rate, pacing leaves hardly any gap between blocks.
constexpr double highest_paced_rate = 256 << 20;

}  // namespace

std::optional<std::uint64_t> Pacer::rate_for(std::uint64_t bytes, Clock::time_point at) const {
    if (bytes < fewest_paced_bytes || at >= deadline_) {
        return std::nullopt;
    }
    const std::chrono::duration<double> left = deadline_ - at;
    const double rate = std::max(lowest_paced_rate, 2 * static_cast<double>(bytes) / left.count());
    if (rate > highest_paced_rate) {
        return std::nullopt;
    }
    return static_cast<std::uint64_t>(rate);
}

void Pacer::wait(std::size_t bytes) {
    while (limiter_ && bytes > 0 && !has_expired()) {
        bytes -= limiter_->take(bytes);
    }
}

}  // namespace hot_backup
