// A moment as people say it: "2026-12-18 14:05", "14:05", "yesterday 14:05", "2 hours ago".
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// Local time where the text names no zone; a time of day alone is one of today. Error usage: it is
// no such text, it is still to come, or clocks were set at that hour, so it was never, or twice.
Timestamp parse_moment(std::string_view text, Timestamp now);

// In local time with its zone, to the second: "2026-12-18 14:05:00 +01:00". parse_moment() takes
// it.
std::string moment_text(Timestamp time);

// "42.1 s", "3 min 5 s", "2 h 5 min", "3 d 4 h".
std::string span_text(std::chrono::microseconds time);

}  // namespace hot_backup
