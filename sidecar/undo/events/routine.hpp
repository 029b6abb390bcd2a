// Routine: deletions that belong to an application's normal work. They join no accident.
// docs/reference/undo-rules.md, "Routine deletions".
#pragma once

#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

// Sets RemovalEvent::is_routine in the events of one queue.
void mark_routine(const BackupInterval& interval, FoundRemovals& found);

// Whether the backup has this exchange as one that ends with its last binding.
bool is_auto_delete_exchange(LoggedBackup& backup, const QueueName& exchange);

}  // namespace hot_backup
