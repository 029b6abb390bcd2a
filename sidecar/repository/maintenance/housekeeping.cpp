#include "sidecar/repository/maintenance/housekeeping.hpp"

namespace hot_backup {

bool Housekeeping::attempt(const std::function<void()>& step) {
    if (first_failure_ && patience_.count() <= 0) {
        ++undone_;
        return false;
    }
    const auto begun = std::chrono::steady_clock::now();
    try {
        step();
        return true;
    } catch (const Error& error) {
        if (error.code() == ErrorCode::locked || error.code() == ErrorCode::interrupted) {
            throw;
        }
        patience_ -= std::chrono::steady_clock::now() - begun;
        first_failure_ = first_failure_.value_or(error);
        ++undone_;
        return false;
    }
}

std::vector<std::string> Housekeeping::attempt_batch(std::span<const std::string> items,
                                                     const BatchStep& step) {
    if (items.size() > 1) {
        Housekeeping trial = *this;
        if (trial.attempt([&] { step(items); })) {
            return {items.begin(), items.end()};
        }
        // Only a failure that used up the patience is final.
        patience_ = trial.patience_;
        if (patience_.count() <= 0) {
            first_failure_ = trial.first_failure_;
        }
    }
    std::vector<std::string> done;
    for (const std::string& item : items) {
        if (attempt([&] { step({&item, 1}); })) {
            done.push_back(item);
        }
    }
    return done;
}

void Housekeeping::merge(const Housekeeping& other) {
    if (!first_failure_) {
        first_failure_ = other.first_failure_;
    }
    undone_ += other.undone_;
}

std::optional<std::string> Housekeeping::warning() const {
    if (!first_failure_) {
        return std::nullopt;
    }
    return "repository cleanup is incomplete" +
           (undone_ > 1 ? " (" + std::to_string(undone_) + " steps remain)" : "") + ": " +
           first_failure_->what() +
           (first_failure_->hint().empty() ? "" : ". " + first_failure_->hint());
}

}  // namespace hot_backup
