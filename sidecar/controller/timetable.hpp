// Timetable: when an activity is due next, by a clock that may be set.
//
// A step forward makes it due once, whatever was jumped over. A step back of up to an hour does not
// make a time of the calendar due again. After a larger one, the clock was wrong before, and the
// plan starts again. An interval runs on the monotonic clock, so no step delays it.
#pragma once

#include "sidecar/controller/node.hpp"

namespace hot_backup::controller {

// Only one task may call the functions that return a task.
class Timetable {
public:
    Timetable(Plugin& plugin, Activity activity) : plugin_(plugin), activity_(activity) {}

    // Follows a change of the schedule or of the clock.
    Task<> update(const Settings& settings);
    // Plans the time after the one that is due.
    Task<> advance();

    const Schedule& schedule() const { return schedule_; }
    std::optional<sys_seconds> next() const { return next_; }
    // As of the last update.
    bool is_due() const { return next_ && *next_ <= looked_; }

private:
    Plugin& plugin_;
    Activity activity_;
    Schedule schedule_;
    std::optional<sys_seconds> next_;
    std::optional<sys_seconds> last_due_;
    sys_seconds looked_;
    Duration clock_offset_{};
};

}  // namespace hot_backup::controller
