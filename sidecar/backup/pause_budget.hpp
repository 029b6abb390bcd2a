// Pause budget: limits how much of each minute a node spends paused for scheduled backups.
#pragma once

#include <chrono>
#include <deque>

namespace hot_backup {

// A duration that may be spent within any minute.
class MinuteBudget {
public:
    using Clock = std::chrono::steady_clock;

    explicit MinuteBudget(Clock::duration limit) : limit_(limit) {}

    void spend(Clock::duration time, Clock::time_point end);
    Clock::duration left(Clock::time_point now) const;
    // The time until `wanted` is available, or the whole budget if that is smaller.
    Clock::duration wait_for(Clock::duration wanted, Clock::time_point now) const;
    // Returns `wanted`, capped at the remaining budget. An unused budget grants any duration,
    // because the operator may have allowed a single pause that exceeds it.
    Clock::duration grant(Clock::duration wanted, Clock::time_point now) const;

private:
    struct Expense {
        Clock::duration time;
        Clock::time_point expires;
    };
    Clock::duration limit_;
    std::deque<Expense> expenses_;
};

// The port program keeps one for all scheduled backups of its node.
struct PauseBudget {
    // 2 %, less what a late timer can add to the last pause.
    MinuteBudget pauses{std::chrono::milliseconds(1150)};
    // Attempts discarded for dead letters in transit, during which metadata changes may wait.
    MinuteBudget validation{std::chrono::seconds(12)};
};

}  // namespace hot_backup
