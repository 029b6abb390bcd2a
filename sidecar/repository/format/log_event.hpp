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
    std::string event;  // a word that says of what sort it is: docs/internals/format.md, "The log"
    std::string text;
    bool operator==(const LogEvent&) const = default;
};

// Of a manifest or a mark: the rest belongs to a backup that goes round in circles.
inline constexpr std::size_t most_log_events = 200;
// In bytes. A longer one is cut.
inline constexpr std::size_t longest_log_text = 1000;

OrderedJson to_json(const LogEvent& event);
// Throws BadField.
LogEvent read_log_event(const Fields& fields);

}  // namespace hot_backup
