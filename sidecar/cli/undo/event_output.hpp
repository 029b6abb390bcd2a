// Event output: the events of `undo` for programs. docs/reference/json.md, "undo".
#pragma once

#include "sidecar/undo/events/removal.hpp"
#include "sidecar/undo/plan/definition_event.hpp"

namespace hot_backup {

OrderedJson event_json(const RemovalEvent& event, const std::string& line);
OrderedJson event_json(const DefinitionEvent& event, const std::string& line);

}  // namespace hot_backup
