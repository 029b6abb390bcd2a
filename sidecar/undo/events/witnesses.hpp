// Witnesses: several logs may have watched one queue, such as those of its members, or the message
// log and the undo log. These rules combine what they have found.
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// A time is unobserved only if it is for both. The causes are those of `first`.
std::vector<ResultGap> common_gaps(const std::vector<ResultGap>& first,
                                   const std::vector<ResultGap>& second);

// Adds the events of another witness. One that both have keeps its identity. Its messages come from
// the first witness that proves them, or else from the one that has more of them.
void merge_events(std::vector<RemovalEvent>& known, std::vector<RemovalEvent> others);

}  // namespace hot_backup
