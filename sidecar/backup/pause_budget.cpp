#include "sidecar/backup/pause_budget.hpp"

#include <algorithm>

namespace hot_backup {

void MinuteBudget::spend(Clock::duration time, Clock::time_point end) {
    std::erase_if(expenses_, [&](const Expense& expense) { return expense.expires <= end; });
    expenses_.push_back({time, end + std::chrono::minutes(1)});
}

MinuteBudget::Clock::duration MinuteBudget::left(Clock::time_point now) const {
    auto rest = limit_;
    for (const auto& expense : expenses_) {
        if (expense.expires > now) {
            rest -= std::min(rest, expense.time);
        }
    }
    return rest;
}

MinuteBudget::Clock::duration MinuteBudget::wait_for(Clock::duration wanted,
                                                     Clock::time_point now) const {
    auto time = now;
    for (auto next = expenses_.begin(); left(time) < std::min(wanted, limit_); ++next) {
        time = std::max(time, next->expires);
    }
    return time - now;
}

MinuteBudget::Clock::duration MinuteBudget::grant(Clock::duration wanted,
                                                  Clock::time_point now) const {
    const auto rest = left(now);
    return rest == limit_ ? wanted : std::min(wanted, rest);
}

}  // namespace hot_backup
