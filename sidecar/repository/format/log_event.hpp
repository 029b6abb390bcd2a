// Log event: one line of a backup's log, as manifests and annotations store it.
// docs/internals/format.md, "The log".
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/base/timestamp.hpp"

#include <string>

namespace hot_backup {

class Fields;

struct LogEvent {
    Timestamp when;
    std::string event;  // the event type, one word: docs/internals/format.md, "The log"
    std::string text;
    bool operator==(const LogEvent&) const = default;
};

// The limit per manifest or annotation. Only a backup stuck in a loop produces more events.
inline constexpr std::size_t most_log_events = 200;
// The maximum length of an event's text, in bytes. Longer text is truncated.
inline constexpr std::size_t longest_log_text = 1000;

OrderedJson to_json(const LogEvent& event);
// Throws BadField.
LogEvent read_log_event(const Fields& fields);

}  // namespace hot_backup
