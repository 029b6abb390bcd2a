// Accidents: which events of the list belong together. It is a function of their times alone.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <vector>

namespace hot_backup {

inline constexpr std::chrono::minutes longest_pause_in_accident{1};

// Equal for a recorded event. Otherwise the times of the backups around it.
struct EventTime {
    Timestamp from;
    Timestamp to;
};

struct Accident {
    std::vector<std::size_t> events;  // their places in the input
    // A short period that overlaps all of them.
    Timestamp since;
    Timestamp until;
};

// Recorded events belong together if at most a minute lies between one and the next. Any other
// event joins the last accident in its time, so that it never connects two. Returns the last first.
std::vector<Accident> group_into_accidents(const std::vector<EventTime>& events);

}  // namespace hot_backup
