#include "sidecar/backup/pause_policy.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Enough for an attempt, unless an earlier one was late.
constexpr std::chrono::milliseconds usual_pause_limit{250};
// What one backup spends on validation: in pauses, in attempts, and including the copy between
// them.
constexpr std::chrono::milliseconds most_unsettled_pauses{250};
constexpr std::chrono::seconds most_unsettled_time{4};
constexpr std::chrono::seconds longest_validation{15};
constexpr unsigned most_unsettled_attempts = 50;

}  // namespace

std::chrono::milliseconds PausePolicy::backoff(Clock::time_point now) const {
    if (budget_ == nullptr) {
        return {};
    }
    const auto wanted = was_late_ ? max_pause_ : std::min(max_pause_, usual_pause_limit);
    return std::chrono::ceil<std::chrono::milliseconds>(budget_->pauses.wait_for(wanted, now));
}

std::chrono::milliseconds PausePolicy::limit(Clock::time_point now) const {
    return budget_ == nullptr ? max_pause_
                              : std::chrono::floor<std::chrono::milliseconds>(
                                    budget_->pauses.grant(max_pause_, now));
}

DeadLetterMode PausePolicy::dead_letter_mode(Clock::time_point now) const {
    // Validation leaves enough for ordinary pauses, so that it does not delay the schedule.
    const bool is_affordable =
        budget_ == nullptr || (budget_->pauses.left(now) > 2 * usual_pause_limit &&
                               budget_->validation.left(now) > Clock::duration::zero());
    const bool is_patient = unsettled_attempts_ < most_unsettled_attempts &&
                            unsettled_pauses_ < most_unsettled_pauses &&
                            unsettled_time_ < most_unsettled_time &&
                            now - first_unsettled_.value_or(now) < longest_validation;
    return is_affordable && is_patient ? DeadLetterMode::insist : DeadLetterMode::report;
}

void PausePolicy::record(const Stop& stop, Clock::time_point begin, Clock::time_point end) {
    const std::chrono::microseconds pause(stop.pause_us);
    const bool is_unsettled = stop.outcome == Stop::Outcome::unsettled;
    was_late_ |= stop.outcome == Stop::Outcome::late && pause >= usual_pause_limit / 2;
    if (is_unsettled) {
        ++unsettled_attempts_;
        unsettled_pauses_ += pause;
        unsettled_time_ += end - begin;
        first_unsettled_ = first_unsettled_.value_or(begin);
    }
    if (budget_ != nullptr) {
        budget_->pauses.spend(pause, end);
        budget_->validation.spend(is_unsettled ? end - begin : Clock::duration::zero(), end);
    }
}

}  // namespace hot_backup
