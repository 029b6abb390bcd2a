// Progress line: describes how far a task is, and how long the rest will take.
#pragma once

#include "sidecar/base/work_done.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

inline constexpr std::chrono::milliseconds progress_refresh{200};
inline constexpr std::chrono::seconds progress_log_interval{30};

// Measures the average speed of a phase. There is no estimate during its first half second.
class Pace {
public:
    using Time = std::chrono::steady_clock::time_point;

    void begin(Time now, std::uint64_t done);
    std::optional<std::uint64_t> bytes_per_second(Time now, std::uint64_t done) const;
    // Rounded up. Nothing when `total` is 0, unknown.
    std::optional<std::uint64_t> seconds_left(Time now, std::uint64_t done,
                                              std::uint64_t total) const;

private:
    Time begin_;
    std::uint64_t done_at_begin_ = 0;
};

class ProgressLine {
public:
    // Returns whether the line should be drawn again. The estimate restarts with each new `task`.
    bool update(Pace::Time now, std::string_view task, const WorkDone& work);
    // If it is too wide, the task is shortened first, and the remaining time last.
    std::string text(std::size_t width) const;
    std::optional<std::uint64_t> seconds_left() const;
    // After update(): true once in each progress_log_interval, and not during the first.
    bool take_log_turn();

private:
    std::string time_left() const;

    std::string task_;
    WorkDone work_;
    Pace pace_;
    Pace unit_pace_;  // of the current backup, which may be much larger than the others
    Pace::Time drawn_at_;
    Pace::Time logged_at_;
};

}  // namespace hot_backup
