// Undo: turns a chosen event into a request for the restore job, and accounts for its result.
#pragma once

#include "sidecar/transfer/restore/restore_job.hpp"
#include "sidecar/transfer/undo/event_choice.hpp"

namespace hot_backup {

struct UndoOptions {
    RestoreRequest request;  // the settings that the user chooses: `dry_run`, `scope.as`, and so on
    std::string cluster;     // of the target
    bool again = false;      // earlier undos of the event are ignored
};

struct UndoResult {
    RestoreResult restore;
    std::map<QueueName, Receipt> earlier;  // the queues that an earlier run has restored
};

// `receipts` are those that the event was chosen with. Error locked: another undo has run since.
[[nodiscard]] UndoResult undo_event(const std::shared_ptr<BackupChain>& chain,
                                    const ChosenEvent& chosen, const Receipts& receipts,
                                    const UndoOptions& options,
                                    const RestoreEnvironment& environment,
                                    RestoreListener& listener);

}  // namespace hot_backup
