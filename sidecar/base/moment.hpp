// Times as people type them: "2026-12-18 14:05", "yesterday 3:45pm", "2 hours ago", @1797602700.
// docs/reference/settings.md lists all forms.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// Local time where the text names no zone; a time of day alone is today's, and a date alone is the
// start of that day. Error usage: the text is invalid, or a clock change skipped or repeated the
// time.
Timestamp parse_time(std::string_view text, Timestamp now);
// The same, but a time in the future is an error, too.
Timestamp parse_moment(std::string_view text, Timestamp now);

// In local time with its zone, to the second: "2026-12-18 14:05:00 +01:00". parse_moment() takes
// it.
std::string moment_text(Timestamp time);

// "42.1 s", "3 min 5 s", "2 h 5 min", "3 d 4 h".
std::string span_text(std::chrono::microseconds time);

}  // namespace hot_backup
