#include "sidecar/transfer/undo/event_choice.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/contents/removals/removal_search.hpp"
#include "sidecar/definitions/records.hpp"
#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool ends_before(BackupChain& chain, std::size_t backup, Timestamp time) {
    // An ID is earlier than its backup's point in time.
    return time_of_backup(chain.ids()[backup]) <= time && chain.open(backup)->set().instant <= time;
}

Error no_such_event(const UndoSubject& subject, const QueueName& name,
                    const std::string& detail = {}, const std::string& hint = {}) {
    const bool is_queue = subject.object == RemovalEvent::Object::queue;
    return {ErrorCode::failed,
            "the backups show no " +
                (!subject.event.empty() ? "event " + subject.event
                 : is_queue             ? "purge or deletion"
                                        : "deletion") +
                " of " +
                (subject.object == RemovalEvent::Object::vhost
                     ? ""
                     : name_of(subject.object) + ' ' + name.name + " in ") +
                "vhost " + name.vhost +
                (subject.since ? " since " + moment_text(*subject.since) : "") + detail,
            "Nothing was restored. `rabbitmq-hot-backup undo` lists the recent events." + hint};
}

QueueName resolve_queue(BackupChain& chain, const std::vector<QueueName>& names) {
    for (auto index = chain.ids().size(); names.size() > 1 && index-- > 0;) {
        const auto backup = chain.open(index);
        for (const auto& name : names) {
            if (backup->files().has_queue(name) || backup->has_log(name)) {
                return name;
            }
        }
    }
    return names.front();
}

class QueueEventChoice {
public:
    QueueEventChoice(BackupChain& chain, const UndoSubject& subject, const Receipts& receipts)
        : chain_(chain),
          subject_(subject),
          queue_(resolve_queue(chain, subject.names)),
          receipts_(receipts.of(queue_)) {}

    ChosenEvent choose() {
        auto event = find_last();
        ChosenEvent chosen{event, {event}};
        if (!subject_.event.empty()) {
            return chosen;
        }
        if (event.kind == RemovalEvent::Kind::drop && !find_undo(receipts_, event)) {
            refuse_if_doubtful(event);
        }
        std::ranges::copy_if(doubts_, std::back_inserter(chosen.doubts),
                             [&](const ResultGap& gap) { return gap.to > event.to; });
        std::ranges::copy_if(
            pending_, std::back_inserter(chosen.earlier), [&](const RemovalEvent& other) {
                return other.kind != RemovalEvent::Kind::drop && !find_undo(receipts_, other);
            });
        return chosen;
    }

private:
    // Without proof that nothing happened since, an old event is unlikely to be the one.
    bool search_further() {
        const bool is_open_ended = doubts_.empty() || !subject_.event.empty();
        const auto limit =
            subject_.since.value_or(is_open_ended ? Timestamp() : now() - recent_event_age);
        if (next_ == 0 || ends_before(chain_, next_ - 1, limit)) {
            return false;
        }
        auto found = search_.before(--next_);
        std::ranges::move(found.removals, std::back_inserter(pending_));
        for (auto& gap : found.unobserved) {
            gap.cause = "a purge in that time would have left no record: " + gap.cause;
            if (!doubts_.empty() && doubts_.back().from == gap.to &&
                doubts_.back().cause == gap.cause && pending_.empty()) {
                doubts_.back().from = gap.from;
            } else {
                doubts_.push_back(std::move(gap));
            }
        }
        return true;
    }

    RemovalEvent find_last() {
        while (!pending_.empty() || search_further()) {
            if (pending_.empty()) {
                continue;
            }
            auto event = std::move(pending_.front());
            pending_.pop_front();
            if (subject_.event.empty() ? !follows_undo(event) : event.id() == subject_.event) {
                return event;
            }
            if (subject_.event.empty()) {
                doubts_.insert(doubts_.begin(),
                               {event.from, event.to,
                                plural(event.messages.value_or(0), "message", "messages") +
                                    " left it after an undo, probably to consumers. If they were "
                                    "purged, add --event " +
                                    event.id()});
            }
        }
        if (doubts_.empty() || !subject_.event.empty()) {
            throw no_such_event(subject_, queue_);
        }
        const auto& [from, to, cause] = doubts_.front();
        throw no_such_event(
            subject_, queue_,
            ". The time " + (from == Timestamp() ? "up" : "from " + moment_text(from)) + " to " +
                moment_text(to) + " is not covered: " + cause,
            " --since looks further back than a day. " + exact_undo_hint(QueueType::classic));
    }

    // When consumers take the restored messages, the backups show another drop.
    bool follows_undo(const RemovalEvent& event) const {
        return event.kind == RemovalEvent::Kind::drop &&
               std::ranges::none_of(
                   receipts_, [&](const Receipt& receipt) { return is_about(receipt, event); }) &&
               std::ranges::any_of(receipts_, [&](const Receipt& receipt) {
                   return receipt.event && receipt.event->to <= event.from &&
                          receipt.time >= subject_.since.value_or(event.from - recent_event_age);
               });
    }

    // Consumers cause small drops all the time, also after the purge that the user means.
    void refuse_if_doubtful(const RemovalEvent& drop) {
        constexpr int backups_to_check = 60;
        constexpr std::uint64_t much_larger = 10;
        for (int checked = 0; checked < backups_to_check && search_further(); ++checked) {
            for (auto& other : pending_) {
                other.locate = nullptr;
            }
        }
        for (const auto& other : pending_) {
            if (find_undo(receipts_, other)) {
                return;
            }
            if (other.kind != RemovalEvent::Kind::drop
                    ? other.messages != 0U
                    : other.messages > drop.messages.value_or(0) * much_larger) {
                throw Error(ErrorCode::failed,
                            "consumers may have caused " + describe(drop) + " (" +
                                plural(drop.messages.value_or(0), "message", "messages") +
                                "), so you may mean " + describe(other),
                            "Nothing was restored. Add --event " + drop.id() +
                                " for the first, or --event " + other.id() + " for the second.");
            }
        }
    }

    BackupChain& chain_;
    const UndoSubject& subject_;
    QueueName queue_;
    std::vector<Receipt> receipts_;
    QueueRemovalSearch search_{chain_, queue_, subject_.since.value_or(Timestamp())};
    std::size_t next_ = chain_.ids().size();
    std::deque<RemovalEvent> pending_;
    std::vector<ResultGap> doubts_;
};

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
                if (removal.kind != RemovalEvent::Kind::purge) {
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
        if (std::ranges::count(found.removals, RemovalEvent::Kind::deletion, &RemovalEvent::kind) >
            0) {
            has_lost = true;
        } else if (found.unobserved.empty() ||
                   (found.removals.empty() &&
                    earlier->files().open(queue)->counts().messages > 0)) {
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
        const bool is_gone = std::ranges::count(deleted, name, &RemovalEvent::name) > 0;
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

// If it exists, an old deletion is unlikely to be the one.
ChosenEvent choose_deleted_definition(BackupChain& chain, UndoSubject subject) {
    const auto present = vhosts_and_exchanges(*chain.open(chain.ids().size() - 1));
    if (!subject.since && subject.event.empty() &&
        std::ranges::find_first_of(subject.names, present) != subject.names.end()) {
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
    return subject.object == RemovalEvent::Object::queue
               ? QueueEventChoice(chain, subject, receipts).choose()
               : choose_deleted_definition(chain, subject);
}

bool is_about(const Receipt& receipt, const RemovalEvent& event) {
    const auto& undone = receipt.event;
    return undone && (undone->id == event.id() ||
                      (!event.is_recorded() && undone->from < event.to && undone->to > event.from));
}

std::optional<Receipt> find_undo(const std::vector<Receipt>& receipts, const RemovalEvent& event) {
    const auto found =
        std::find_if(receipts.rbegin(), receipts.rend(),
                     [&](const Receipt& receipt) { return is_about(receipt, event); });
    return found != receipts.rend() && found->messages ? std::optional(*found) : std::nullopt;
}

std::string exact_undo_hint(const AnyQueueType& type) {
    return type == QueueType::stream
               ? "A more frequent hot_backup.schedule would have covered more of that time."
               : "The message log would have covered that time: hot_backup.message_log.queues must "
                 "select the queue, and message_log.keep reach back to its oldest message.";
}

}  // namespace hot_backup
