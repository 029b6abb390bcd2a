// Episodes: a queue may discard for longer than the time between two backups. Each backup then has
// an event of its own, and these parts are listed and undone together.
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

struct Episode {
    // For display: the last part, with its ID, and with the messages of all. It has no `locate`.
    RemovalEvent whole;
    std::vector<RemovalEvent> parts;  // the oldest first, as they are restored
};

// No part of this discard's episode is earlier. For the delivery limit, that is a day before it.
Timestamp episode_start(const RemovalEvent& discard);
// False unless both are discards.
bool is_same_episode(const RemovalEvent& one, const RemovalEvent& other);

// Takes and returns the last first. Any event but a discard is an episode of one part.
std::vector<Episode> fold_episodes(std::vector<RemovalEvent> events);

}  // namespace hot_backup
