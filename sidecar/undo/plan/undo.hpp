// Undo: turns the selected events into one request for the restore job, and accounts for its
// result.
#pragma once

#include "sidecar/transfer/restore/restore_job.hpp"
#include "sidecar/undo/plan/undo_selection.hpp"

namespace hot_backup {

struct UndoOptions {
    // The settings that the user chooses, such as `dry_run`. Its `undo` has no queues yet.
    RestoreRequest request;
    std::string cluster;  // of the target
    bool again = false;   // earlier undos of the events are ignored
};

// The references outlive it.
struct UndoInput {
    const BrokerPast& past;
    const UndoSelection& selection;
    const UndoOptions& options;
    const RestoreEnvironment& environment;

    QueueName target_of(const QueueName& queue) const {
        return {queue.vhost, options.request.scope.as.value_or(queue.name)};
    }
};

struct UndoResult {
    RestoreResult restore;
    std::map<QueueName, Receipt> earlier = {};  // the queues that earlier runs have restored
    // Including those of the selection. These are not among the restore's failures.
    std::vector<NotUndone> not_undone = {};
    std::vector<RemovalEvent> events = {};  // whose messages the restore job was asked for
    // Of those messages, consumers held some at a deletion. The second counts the marked ones.
    std::uint64_t unacknowledged = 0;
    std::uint64_t redelivered = 0;
};

// Error locked: another undo has run since the receipts were read.
[[nodiscard]] UndoResult undo_events(const UndoInput& input, RestoreListener& listener);

// The journal of this user's unfinished undo with the same ID, if there is one.
std::optional<Journal> find_undo_journal(const UndoOptions& options, const Repository& repository);

}  // namespace hot_backup
