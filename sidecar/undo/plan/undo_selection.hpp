// Undo selection: the events that a command means, and those that it leaves out.
#pragma once

#include "sidecar/undo/plan/definition_event.hpp"
#include "sidecar/undo/plan/event_choice.hpp"

namespace hot_backup {

// What the user has asked for.
struct UndoQuery {
    std::vector<std::string> queues = {};  // names and patterns
    std::optional<std::string> exchange = {};
    std::optional<std::string> vhost = {};
    std::optional<std::string> user = {};
    std::vector<std::string> events = {};
    bool all = false;
    std::optional<Timestamp> since = {};
    std::optional<Timestamp> until = {};
    bool restore_access = false;
    bool again = false;          // earlier undos of the events are ignored
    bool allows_guesses = true;  // if they are named: --all and patterns never select one

    bool is_empty() const {
        return queues.empty() && !exchange && !vhost && !user && events.empty() && !all;
    }
};

// One step of a command line that is suggested to the user.
struct UndoStep {
    enum class Kind {
        shell,   // `text` is a command
        undo,    // `text` has its arguments, each after a space
        repeat,  // the user's own command, with these further arguments
    };
    Kind kind = Kind::undo;
    std::string text = {};

    bool operator==(const UndoStep&) const = default;
};

struct NotUndone {
    std::string text;
    std::string event = {};
    std::vector<UndoStep> remedy = {};
    bool is_failure = true;
};

struct UndoSelection {
    std::vector<ChosenEvent> removals = {};  // the oldest first
    std::vector<DefinitionEvent> definitions = {};
    DefinitionReversals reversals = {};
    std::vector<DefinitionEvent> additions = {};  // of the same time, if the broker still has them
    std::vector<NotUndone> not_undone = {};
    // One queue, exchange or vhost was named. What prevents its restore then ends the job.
    bool is_single = false;

    std::vector<std::string> event_ids() const;
    std::set<std::string> vhosts_of_removals() const;
};

// What is known about a broker. The references outlive it.
struct BrokerPast {
    BackupChain& chain;
    const Receipts& receipts;
    // Reads the live definitions of these vhosts, and the global ones.
    std::function<DefinitionSet(const std::set<std::string>&)> read_live;

    bool is_undone(const std::vector<RemovalEvent>& parts) const;
};

// The arguments that undo this event of a queue, as in UndoStep. A guess gets --yes.
std::string event_arguments(const RemovalEvent& event);
// What the query means if it has one name.
UndoSubject subject_of_query(const UndoQuery& query);

// Throws like choose_event() for a single name. Error failed: an ID or a user has no event.
UndoSelection select_events(const BrokerPast& past, const UndoQuery& query);

}  // namespace hot_backup
