// Pacer: spreads the first passes of a scheduled backup over time, so that the broker never waits
// behind a burst of compression and writes.
//
// It only adds waits, and none after its deadline: a backup ends at most the pacing time later than
// without it. The passes before the pause, and the pause itself, are never paced.
#pragma once

#include "sidecar/base/rate_limiter.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace hot_backup {

class Pacer {
public:
    using Clock = std::chrono::steady_clock;

    explicit Pacer(Clock::time_point deadline) : deadline_(deadline) {}

    bool has_expired() const { return Clock::now() >= deadline_; }

    // The rate, in bytes per second, at which a pass over `bytes` takes half of the remaining time;
    // the other half is for what the broker writes meanwhile. None: the pass is too small or too
    // large for pacing to help, or the time is up.
    std::optional<std::uint64_t> rate_for(std::uint64_t bytes, Clock::time_point at) const;

    // Called between passes, when no thread is in wait().
    void begin_pass(std::uint64_t rate) { limiter_.emplace(rate); }
    void end_pass() { limiter_.reset(); }

    // Waits until `bytes` more bytes may be stored. Called from several threads at once.
    void wait(std::size_t bytes);

private:
    const Clock::time_point deadline_;
    std::optional<RateLimiter> limiter_;
};

}  // namespace hot_backup
