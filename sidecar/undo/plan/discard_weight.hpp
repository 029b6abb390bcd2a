// Discard weight: whether a queue's last discard is the accident, or only followed it.
// docs/reference/undo-rules.md, "Which event".
#pragma once

#include "sidecar/undo/events/episodes.hpp"

namespace hot_backup {

// A discard by a length limit or a TTL, which is recorded only during a window.
bool is_of_window(const RemovalEvent& event);

// A loss of ten or more messages to a changed limit. No purge before that change outweighs
// it, whatever its size.
bool is_loss_by_policy(const RemovalEvent& whole);

// A loss of fewer than ten messages at the delivery limit.
bool is_poison(const RemovalEvent& whole);

// Whether the discard is routine or trifling beside an earlier, recent event.
bool yields_to(const Episode& discard, const RemovalEvent& earlier);

}  // namespace hot_backup
