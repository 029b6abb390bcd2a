#include "sidecar/controller/timetable.hpp"

namespace hot_backup::controller {
namespace {

constexpr std::chrono::hours small_step_back{1};

}  // namespace

Task<> Timetable::update(const Settings& settings) {
    const auto& schedule = activity_ == Activity::backup ? settings.backups : settings.drills;
    const auto now = std::chrono::floor<std::chrono::seconds>(settings.time);
    const auto set_back =
        std::chrono::round<std::chrono::seconds>(clock_offset_ - settings.clock_offset);
    const bool has_gone_back = now < std::exchange(looked_, now);
    clock_offset_ = settings.clock_offset;

    if (schedule.text.empty()) {
        next_.reset();
    } else if (schedule != schedule_ || !next_) {
        last_due_.reset();
        next_ = co_await plugin_.next_due(activity_, now);
    } else if (schedule.is_interval) {
        *next_ -= std::max(set_back, std::chrono::seconds(0));
    } else if (has_gone_back) {
        const bool is_repeated =
            last_due_ && *last_due_ > now && *last_due_ - now <= small_step_back;
        next_ = co_await plugin_.next_due(activity_, is_repeated ? *last_due_ : now);
    }
    schedule_ = schedule;
}

Task<> Timetable::advance() {
    last_due_ = next_;
    next_ = co_await plugin_.next_due(activity_, looked_);
}

}  // namespace hot_backup::controller
