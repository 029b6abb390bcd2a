// Undo plan: what each queue of a selection gets, and the restore request for all of it.
#pragma once

#include "sidecar/undo/plan/undo.hpp"

namespace hot_backup {

struct UndoneQueue {
    std::vector<RemovalEvent> events = {};  // the oldest first, including those that are undone
    std::vector<ResultGap> doubts = {};     // as in ChosenEvent
    std::optional<std::size_t> vhost_backup = {};  // defines its vhost, if that was deleted
    bool is_defined = true;                        // as durable, by a backup or the undo log
};

struct UndoPlan {
    RestoreRequest request;
    std::size_t origin = 0;  // the job's own backup, in the chain
    std::map<QueueName, UndoneQueue> queues = {};
    std::vector<QueueResult> skipped = {};  // of the queues that the job does not get
    // These are as in UndoResult.
    std::map<QueueName, Receipt> earlier = {};
    std::vector<NotUndone> not_undone = {};
};

// Reads only backups, receipts and the journal.
UndoPlan plan_undo(const UndoInput& input, RestoreListener& listener);

}  // namespace hot_backup
