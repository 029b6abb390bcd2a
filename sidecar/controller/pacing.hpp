// Pacing: how a frequent schedule gives way to the broker and to the destination.
//
// Upkeep is the work after a backup that grows with the number of backups: retention and listing.
// It rests after each turn, so it follows every backup while it is cheap, and runs once a minute
// when it is not.
#pragma once

#include "sidecar/controller/node.hpp"

#include <algorithm>

namespace hot_backup::controller {

inline constexpr Duration longest_rest = std::chrono::minutes(1);

inline Duration if_frequent(const Settings& settings, Duration rest) {
    return settings.is_frequent ? std::clamp(rest, Duration(0), longest_rest) : Duration(0);
}

inline Duration rest_after_upkeep(const Settings& settings, Duration worked) {
    constexpr int rest_per_work = 50;
    return if_frequent(settings, worked * rest_per_work);
}

// Backups of a large broker then take about a quarter of its time.
inline Duration rest_after_backup(const Settings& settings, Duration worked) {
    constexpr std::chrono::seconds brief_backup{1};
    constexpr int rest_per_work = 3;
    return if_frequent(settings, (worked - brief_backup) * rest_per_work);
}

// How long the next backup waits for the copies of the last one.
inline Duration patience_with_copies(const Settings& settings) {
    return if_frequent(settings, longest_rest);
}

}  // namespace hot_backup::controller
