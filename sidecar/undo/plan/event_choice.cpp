#include "sidecar/undo/plan/event_choice.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/definitions/records.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/undo/events/episodes.hpp"
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/events/withdrawals.hpp"
#include "sidecar/undo/plan/discard_weight.hpp"
#include "sidecar/undo/plan/queue_event_choice.hpp"
#include "sidecar/undo/plan/unrecorded_discard.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

bool ends_before(BackupChain& chain, std::size_t backup, Timestamp time) {
    // An ID is earlier than its backup's point in time.
    if (time_of_backup(chain.ids()[backup]) > time) {
        return false;
    }
    const auto opened = open_if_readable(chain, backup);
    return !opened || opened->set().instant <= time;
}

QueueName resolve_queue(BackupChain& chain, const std::vector<QueueName>& names) {
    for (auto index = chain.ids().size(); names.size() > 1 && index-- > 0;) {
        const auto backup = chain.open(index);
        for (const auto& name : names) {
            if (backup->files().has_queue(name) || backup->logged_queues().contains(name)) {
                return name;
            }
        }
    }
    return names.front();
}

ChosenEvent search_queue_event(BackupChain& chain, const UndoSubject& subject,
                               const Receipts& receipts) {
    const auto queue = resolve_queue(chain, subject.names);
    QueueRemovalSearch search(chain, queue, subject.since.value_or(Timestamp()));
    auto unsearched = chain.ids().size();
    std::vector<std::size_t> without_discards;
    const auto step_back = [&](Timestamp limit) -> std::optional<FoundRemovals> {
        if (unsearched == 0 || ends_before(chain, unsearched - 1, limit)) {
            return std::nullopt;
        }
        auto found = search.before(--unsearched);
        if (!found.shows_discards) {
            without_discards.push_back(unsearched);
        }
        return found;
    };
    const auto discard_after = [&](const RemovalEvent& purge) {
        return find_unrecorded_discard(chain, purge, without_discards);
    };
    const bool has_undo_log = !chain.open(unsearched - 1)->undo_logs().empty();
    try {
        return choose_queue_event(
            {queue, now(), receipts.of(queue), step_back, has_undo_log, discard_after}, subject);
    } catch (const NoSuchEvent&) {
        if (!subject.event.empty()) {
            const auto since = subject.since.value_or(now() - recent_event_age);
            if (const auto withdrawal = find_withdrawal(chain, queue, subject.event, since)) {
                return {*withdrawal, {*withdrawal}};
            }
        }
        throw;
    }
}

bool has_permissions(LoggedBackup& backup, const std::string& vhost) {
    bool found = false;
    backup.files().metadata().for_each(Category::permissions, [&](const erlang::Term& record) {
        found = found || permission_of(record).vhost == vhost;
    });
    return found;
}

// The last deletion of each of the vhost's queues between these backups.
std::vector<RemovalEvent> deleted_queues_of(BackupChain& chain, const RemovalEvent& vhost) {
    std::map<QueueName, RemovalEvent> deleted;
    for (auto index = vhost.after; index > vhost.before; --index) {
        for (const auto& queue : queues_before(chain, index)) {
            if (queue.vhost != vhost.name.vhost) {
                continue;
            }
            for (auto& removal : QueueRemovalSearch(chain, queue).before(index).removals) {
                if (removal.kind != RemovalEvent::Kind::purge && !removal.discard &&
                    !removal.is_routine) {
                    deleted.try_emplace(queue, std::move(removal));
                }
            }
        }
    }
    std::vector<RemovalEvent> removals;
    removals.reserve(deleted.size());
    for (auto& [queue, removal] : deleted) {
        removals.push_back(std::move(removal));
    }
    return removals;
}

bool has_bindings(LoggedBackup& backup, const QueueName& exchange) {
    bool found = false;
    backup.files().metadata().for_each(Category::bindings, [&](const erlang::Term& record) {
        const auto source = binding_of(record).source;
        found = found || (source.vhost == exchange.vhost && source.name == exchange.name);
    });
    return found;
}

// Whether a queue of the vhost was deleted just before this backup, and none is known to have
// stayed.
bool lost_its_queues(BackupChain& chain, std::size_t backup, const std::string& vhost) {
    const auto earlier = chain.open(backup - 1);
    bool has_lost = false;
    for (const auto& [queue, definition] : earlier->files().definitions()) {
        if (queue.vhost != vhost || !definition.is_lasting ||
            !earlier->files().has_members(queue) ||
            !chain.open(backup)->files().has_members(queue)) {
            continue;
        }
        const auto found = QueueRemovalSearch(chain, queue).before(backup);
        if (has_deletion(found)) {
            has_lost = true;
            continue;
        }
        const bool is_fully_logged = found.unobserved.empty();
        const auto kept_messages = [&, &name = queue] {
            return found.removals.empty() && earlier->files().open(name)->counts().messages > 0;
        };
        if (is_fully_logged || kept_messages()) {
            return false;
        }
    }
    return has_lost;
}

// An application or an operator may have declared it again before the next backup. That is a drop.
std::optional<RemovalEvent> find_deletion_before(BackupChain& chain, std::size_t backup,
                                                 const UndoSubject& subject) {
    const auto deleted = find_deleted_definitions(chain, backup);
    const auto earlier = chain.open(backup - 1);
    const auto later = chain.open(backup);
    const auto was_emptied = [&](const QueueName& name) {
        return subject.object == RemovalEvent::Object::vhost
                   ? lost_its_queues(chain, backup, name.vhost)
                   : !has_bindings(*later, name) && has_bindings(*earlier, name);
    };
    for (const auto& name : subject.names) {
        const bool is_gone = std::ranges::contains(deleted, name, &RemovalEvent::name);
        RemovalEvent candidate{
            .object = subject.object,
            .kind = is_gone ? RemovalEvent::Kind::deletion : RemovalEvent::Kind::drop,
            .name = name,
            .from = earlier->set().instant,
            .to = later->set().instant,
            .before = backup - 1,
            .after = backup};
        if ((subject.event.empty() || subject.event == candidate.id()) &&
            (is_gone || was_emptied(name))) {
            return candidate;
        }
    }
    return std::nullopt;
}

// Takes the last deletion. If the exchange or vhost exists again, an old one is unlikely to be
// meant, so the search covers a day unless the user names a time or an event.
ChosenEvent choose_deleted_definition(BackupChain& chain, UndoSubject subject) {
    const auto present = vhosts_and_exchanges(*chain.open(chain.ids().size() - 1));
    const bool exists = std::ranges::find_first_of(subject.names, present) != subject.names.end();
    if (exists && !subject.since && subject.event.empty()) {
        subject.since = now() - recent_event_age;
    }
    for (auto index = chain.ids().size() - 1;
         index > 0 && !ends_before(chain, index, subject.since.value_or(Timestamp())); --index) {
        auto event = find_deletion_before(chain, index, subject);
        if (!event) {
            continue;
        }
        if (subject.object == RemovalEvent::Object::exchange) {
            return {*event};
        }
        // A backup may have run during the deletion, which begins with the permissions.
        if (const auto& vhost = event->name.vhost;
            index > 1 && !has_permissions(*chain.open(index - 1), vhost) &&
            has_permissions(*chain.open(index - 2), vhost)) {
            --event->before;
        }
        return {*event, deleted_queues_of(chain, *event)};
    }
    throw no_such_event(subject, subject.names.front());
}

}  // namespace

ChosenEvent choose_event(BackupChain& chain, const UndoSubject& subject, const Receipts& receipts) {
    if (subject.object != RemovalEvent::Object::queue) {
        return choose_deleted_definition(chain, subject);
    }
    auto chosen = search_queue_event(chain, subject, receipts);
    const auto& event = chosen.event;
    // --since selects the loss to a changed limit, but must not cut off its beginning.
    if (is_of_window(event) && subject.since && episode_start(event) < *subject.since) {
        auto whole = search_queue_event(chain, {event.object, {event.name}, event.id()}, receipts);
        whole.doubts.append_range(std::views::as_rvalue(chosen.doubts));
        whole.earlier = std::move(chosen.earlier);
        whole.passed_over = std::move(chosen.passed_over);
        return whole;
    }
    return chosen;
}

NoSuchEvent no_such_event(const UndoSubject& subject, const QueueName& name,
                          const std::string& detail, const std::string& hint) {
    std::string message = "the backups show no ";
    if (!subject.event.empty()) {
        message += "event " + subject.event + " of ";
    } else if (subject.object == RemovalEvent::Object::queue) {
        message += "purge or deletion of ";
    } else {
        message += "deletion of ";
    }
    if (subject.object != RemovalEvent::Object::vhost) {
        message += name_of(subject.object) + ' ' + name.name + " in ";
    }
    message += "vhost " + name.vhost;
    if (subject.since) {
        message += " since " + moment_text(*subject.since);
    }
    return {ErrorCode::failed, message + detail,
            "Nothing was restored. `rabbitmq-hot-backup undo` lists the recent events." + hint};
}

std::string exact_undo_hint(const AnyQueueType& type) {
    return type == QueueType::stream
               ? "A more frequent hot_backup.schedule would have covered more of that time."
               : "The undo log makes later undos exact, from RabbitMQ 3.13: `rabbitmqctl "
                 "set_hot_backup undo_log true`.";
}

}  // namespace hot_backup
