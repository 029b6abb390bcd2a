#include "sidecar/undo/plan/accidents.hpp"

#include <algorithm>
#include <numeric>

namespace hot_backup {

std::vector<Accident> group_into_accidents(const std::vector<EventTime>& events) {
    std::vector<std::size_t> last_first(events.size());
    std::iota(last_first.begin(), last_first.end(), std::size_t{0});
    std::ranges::stable_sort(last_first, std::greater(),
                             [&](std::size_t place) { return events[place].to; });
    std::vector<Accident> accidents;
    std::vector<std::size_t> unrecorded;
    for (const auto place : last_first) {
        const auto& time = events[place];
        if (time.from != time.to) {
            unrecorded.push_back(place);
        } else if (accidents.empty() ||
                   accidents.back().since - time.to > longest_pause_in_accident) {
            accidents.push_back({{place}, time.to, time.to});
        } else {
            accidents.back().events.push_back(place);
            accidents.back().since = time.to;
        }
    }
    for (const auto place : unrecorded) {
        const auto& time = events[place];
        const auto same_time = std::ranges::find_if(accidents, [&](const Accident& accident) {
            return accident.since < time.to && accident.until > time.from;
        });
        if (same_time != accidents.end()) {
            same_time->events.push_back(place);
        } else {
            constexpr std::chrono::microseconds tick{1};
            accidents.push_back({{place}, time.from + tick, time.to - tick});
        }
    }
    std::ranges::stable_sort(accidents, std::greater(), &Accident::until);
    return accidents;
}

}  // namespace hot_backup
