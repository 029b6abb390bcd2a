// Undo list: the recent events by accident, and the command that undoes the last one.
#pragma once

#include "sidecar/cli/undo/undo_advice.hpp"
#include "sidecar/cli/undo/undo_arguments.hpp"

namespace hot_backup {

void list_events(const BrokerPast& past, const UndoArguments& arguments,
                 const UndoAdviceContext& advice, Output& output);

}  // namespace hot_backup
