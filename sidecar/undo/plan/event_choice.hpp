// Event choice: which event an undo is about. docs/reference/undo-rules.md, "Which event".
#pragma once

#include "sidecar/transfer/restore/receipts.hpp"
#include "sidecar/undo/events/removal.hpp"

namespace hot_backup {

inline constexpr std::chrono::hours recent_event_age{24};
inline constexpr std::chrono::seconds event_listing_time{5};

struct UndoSubject {
    RemovalEvent::Object object = RemovalEvent::Object::queue;
    std::vector<QueueName> names;  // the possible meanings, in order of preference
    std::string event = {};        // empty: the last one
    std::optional<Timestamp> since = {};
};

struct ChosenEvent {
    RemovalEvent event;
    // The event itself, or the parts of its Episode, or the events of a vhost's queues.
    std::vector<RemovalEvent> queues = {};
    std::vector<ResultGap> doubts = {};  // why it may not be the last one
    std::vector<RemovalEvent> earlier =
        {};  // other events that the search has met, and are not undone
    std::vector<RemovalEvent> passed_over = {};  // later discards, each an Episode::whole
    bool is_guess = false;  // select_events() sets it, unless the guessed parts are undone
};

class NoSuchEvent : public Error {
public:
    using Error::Error;
};

// Throws NoSuchEvent, or Error failed if the choice would be a guess.
ChosenEvent choose_event(BackupChain& chain, const UndoSubject& subject, const Receipts& receipts);

// `detail` and `hint` are appended to its message and its hint.
NoSuchEvent no_such_event(const UndoSubject& subject, const QueueName& name,
                          const std::string& detail = {}, const std::string& hint = {});
// Names the setting with which a later undo of this queue is exact.
std::string exact_undo_hint(const AnyQueueType& type);

}  // namespace hot_backup
