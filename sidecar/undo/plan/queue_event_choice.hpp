// Queue event choice: which of a queue's events the user means. It is a function of the events and
// the receipts, and reads neither backups nor the broker. docs/reference/undo-rules.md, "Which
// event".
#pragma once

#include "sidecar/undo/plan/event_choice.hpp"

namespace hot_backup {

struct QueuePast {
    QueueName queue;
    Timestamp now;
    std::vector<Receipt> receipts;
    // Each call goes one backup further back, and returns what happened just before it. None: no
    // backup after `limit` is left.
    std::function<std::optional<FoundRemovals>(Timestamp limit)> step_back;
    bool has_undo_log = false;  // in the newest backup
    // As find_unrecorded_discard(), in the time that was searched.
    std::function<std::optional<ResultGap>(const RemovalEvent& purge)> discard_after =
        [](const RemovalEvent&) { return std::nullopt; };
};

// Takes the event that the subject names, or else the last one that consumers do not explain
// and that is no routine discard.
// Error failed: there is none, or an earlier one is more likely to be meant.
ChosenEvent choose_queue_event(const QueuePast& past, const UndoSubject& subject);

// An undo is a guess if it may deliver messages that consumers have processed, or if a later event
// may be the one that the user means. Messages that it is known to lack do not make it one.
bool is_guess(const RemovalEvent& removal, const std::vector<ResultGap>& doubts);

}  // namespace hot_backup
