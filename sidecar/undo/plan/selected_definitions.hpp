// Selected definitions: the definition events that belong to an undo, and the additions beside
// them.
#pragma once

#include "sidecar/undo/plan/undo_selection.hpp"

namespace hot_backup {

// Completes a selection that has its removals, and the definition events that were named by ID.
// Error failed: the query's user has no event.
void select_definitions(const BrokerPast& past, const UndoQuery& query, UndoSelection& selection);

// The vhosts whose live definitions show whether the event is undone.
std::set<std::string> vhosts_of_event(const DefinitionEvent& event);

// The IDs of the changes that only took back the change before them, as an undo does. `events` has
// the last first.
std::set<std::string> find_changes_back(const std::vector<DefinitionEvent>& events);
// The IDs of the removals that withdrew a policy which was added among the same events, and which
// discards messages without dead lettering.
std::set<std::string> find_withdrawn_limits(const std::vector<DefinitionEvent>& events);

}  // namespace hot_backup
