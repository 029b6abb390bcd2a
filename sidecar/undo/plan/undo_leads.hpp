// Undo leads: what the backups show besides the event that `undo` has found, or has not found.
// docs/reference/undo-rules.md, "If it finds nothing".
#pragma once

#include "sidecar/undo/plan/definition_event.hpp"
#include "sidecar/undo/plan/event_choice.hpp"
#include "sidecar/undo/plan/lead.hpp"

#include <variant>

namespace hot_backup {

// The user has given its ID as a name, or with another subject.
struct EventLead {
    RemovalEvent event;
};

// The user may have meant this queue, exchange or vhost.
struct NameLead {
    RemovalEvent::Object object = RemovalEvent::Object::queue;
    QueueName name;
};

// The recent backups have nothing with this name or a similar one.
struct UnknownNameLead {
    RemovalEvent::Object object = RemovalEvent::Object::queue;
};

// No event explains the loss, but a restore would bring the messages back.
struct UnexplainedLossLead {
    MessagesLead loss;
    std::optional<Timestamp> restored_at;  // the queue's last restore, if it followed that backup
    // Where the messages are that came and went after that backup.
    enum class Log { none, raft, message };
    Log log = Log::none;
    Timestamp logged_until = {};
};

// The backup has omitted transient messages of the queue.
struct TransientLead {
    DatedBackup backup;
    std::uint64_t messages = 0;
};

using UndoLead = std::variant<EventLead, NameLead, UnknownNameLead, Withdrawal, UnexplainedLossLead,
                              TransientLead, DefinitionEvent, FormerDataLead>;

struct UndoLeadScope {
    const Repository& repository;
    BackupChain& chain;
    const Receipts& receipts;
    Timestamp since;
};

// Each returns the most likely lead first.
std::vector<UndoLead> leads_without_event(const UndoLeadScope& scope, const UndoSubject& subject);
std::vector<UndoLead> leads_for_empty_list(const UndoLeadScope& scope);
// For a queue whose last event was chosen: the user may mean what a client has taken since then.
std::vector<UndoLead> leads_after_event(const UndoLeadScope& scope, const RemovalEvent& chosen);

}  // namespace hot_backup
