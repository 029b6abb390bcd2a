// Pause policy: decides when one backup may pause its node, for how long, and whether it still
// insists on validated dead letters. docs/internals/consistency.md, "The pause".
#pragma once

#include "sidecar/backup/pause_budget.hpp"
#include "sidecar/broker/broker.hpp"

namespace hot_backup {

class PausePolicy {
public:
    using Clock = MinuteBudget::Clock;

    // `budget` is null unless the backup is scheduled.
    PausePolicy(std::chrono::milliseconds max_pause, PauseBudget* budget)
        : max_pause_(max_pause), budget_(budget) {}

    std::chrono::milliseconds max_pause() const noexcept { return max_pause_; }

    // The delay before the next attempt.
    std::chrono::milliseconds backoff(Clock::time_point now) const;
    // The next attempt's max_pause.
    std::chrono::milliseconds limit(Clock::time_point now) const;
    DeadLetterMode dead_letter_mode(Clock::time_point now) const;

    void record(const Stop& stop, Clock::time_point begin, Clock::time_point end);

private:
    std::chrono::milliseconds max_pause_;
    PauseBudget* budget_;
    bool was_late_ = false;
    // Totals for the attempts that were discarded because of dead letters.
    unsigned unsettled_attempts_ = 0;
    Clock::duration unsettled_time_{};
    Clock::duration unsettled_pauses_{};
    std::optional<Clock::time_point> first_unsettled_;
};

}  // namespace hot_backup
