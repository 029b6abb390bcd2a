#include "sidecar/transfer/undo/queue_event_choice.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/transfer/undo/receipt_rules.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool is_drop(const RemovalEvent& event) {
    return event.kind == RemovalEvent::Kind::drop;
}

std::string messages_of_event(const RemovalEvent& event) {
    return plural(event.messages.value_or(0), "message", "messages");
}

std::string hint_at_consumed(const RemovalEvent& drop) {
    return " Consumers took the " + messages_of_event(drop) + " that it had at " +
           moment_text(drop.from) + "; --event " + drop.id() + " delivers them again.";
}

bool was_attempted(const RemovalEvent& event, const std::vector<Receipt>& receipts) {
    return std::ranges::any_of(receipts,
                               [&](const Receipt& receipt) { return is_about(receipt, event); });
}

// When consumers take restored messages, the backups show another drop. So a drop is attributed to
// them if an earlier event was undone within the day before it, or after `since`.
bool follows_undo(const RemovalEvent& event, const std::vector<Receipt>& receipts,
                  std::optional<Timestamp> since) {
    const auto is_recent_undo = [&](const Receipt& receipt) {
        const bool is_of_earlier_event = receipt.event && receipt.event->to <= event.from;
        return is_of_earlier_event && receipt.time >= since.value_or(event.from - recent_event_age);
    };
    return is_drop(event) && std::ranges::any_of(receipts, is_recent_undo);
}

// Consumers cause small drops all the time, also after the purge that the user means. A drop is
// outweighed by any purge or deletion of messages, and by an unexplained drop of more than ten
// times its size.
bool outweighs(const RemovalEvent& earlier, const RemovalEvent& drop) {
    constexpr std::uint64_t much_larger = 10;
    if (is_drop(earlier)) {
        return !earlier.is_consumed && earlier.messages > drop.messages.value_or(0) * much_larger;
    }
    return earlier.messages != 0U;
}

class QueueEventChoice {
public:
    QueueEventChoice(const QueuePast& past, const UndoSubject& subject)
        : past_(past), subject_(subject) {}

    ChosenEvent choose_named() {
        while (auto event = next_event()) {
            if (event->id() == subject_.event) {
                return {*event, {*event}};
            }
        }
        throw no_such_event(subject_, past_.queue);
    }

    ChosenEvent choose_last() {
        const auto event = find_last();
        if (is_drop(event) && !is_undone(event)) {
            refuse_if_outweighed(event);
        }
        ChosenEvent chosen{event, {event}};
        std::ranges::copy_if(doubts_, std::back_inserter(chosen.doubts),
                             [&](const ResultGap& gap) { return gap.to > event.to; });
        std::ranges::copy_if(
            pending_, std::back_inserter(chosen.earlier),
            [&](const RemovalEvent& other) { return !is_drop(other) && !is_undone(other); });
        return chosen;
    }

private:
    bool is_undone(const RemovalEvent& event) const {
        return find_undo(past_.receipts, event).has_value();
    }

    // An event of any age is taken if it is named, or if logs prove that it is the last one.
    // Otherwise the search covers a day. --since overrides both.
    Timestamp search_limit() const {
        const bool is_open_ended = is_fully_logged_ || !subject_.event.empty();
        return subject_.since.value_or(is_open_ended ? Timestamp() : past_.now - recent_event_age);
    }

    bool search_further(Timestamp limit = {}) {
        auto found = past_.step_back(std::max(limit, search_limit()));
        if (!found) {
            return false;
        }
        std::ranges::move(found->removals, std::back_inserter(pending_));
        is_fully_logged_ = is_fully_logged_ && found->unobserved.empty();
        for (auto& gap : found->unobserved) {
            add_unobserved(std::move(gap), found->unexplained);
        }
        return true;
    }

    // A time without a log is in doubt, unless the counters explain every message that left.
    void add_unobserved(ResultGap gap, std::optional<std::uint64_t> unexplained) {
        if (unexplained == 0U) {
            return;
        }
        const auto purge = unexplained
                               ? "a purge of up to " + plural(*unexplained, "message", "messages")
                               : "a purge";
        gap.cause = purge + " in that time would have left no record: " + gap.cause;
        const bool extends_last =
            !doubts_.empty() && doubts_.back().from == gap.to && doubts_.back().cause == gap.cause;
        if (extends_last && pending_.empty()) {
            doubts_.back().from = gap.from;
        } else {
            doubts_.push_back(std::move(gap));
        }
    }

    // A node stores an event late if the repository had no room for it. The backups in between may
    // then have later events.
    void put_later_events_first() {
        const auto time = pending_.front().to;
        while (search_further(time)) {
            const auto others = std::ranges::stable_partition(
                pending_, [&](const RemovalEvent& event) { return event.from > time; });
            std::ranges::stable_sort(pending_.begin(), others.begin(), std::greater(),
                                     &RemovalEvent::from);
        }
    }

    std::optional<RemovalEvent> next_event() {
        while (pending_.empty()) {
            if (!search_further()) {
                return std::nullopt;
            }
        }
        if (subject_.event.empty()) {
            put_later_events_first();
        }
        auto event = std::move(pending_.front());
        pending_.pop_front();
        return event;
    }

    // A drop that consumers explain is passed over, unless somebody has chosen to undo it before.
    RemovalEvent find_last() {
        std::string consumed_hint;
        while (auto event = next_event()) {
            const bool is_explained =
                event->is_consumed || follows_undo(*event, past_.receipts, subject_.since);
            if (!is_explained || was_attempted(*event, past_.receipts)) {
                return std::move(*event);
            }
            if (event->is_consumed) {
                consumed_hint = consumed_hint.empty() ? hint_at_consumed(*event) : consumed_hint;
                continue;
            }
            doubts_.insert(doubts_.begin(),
                           {event->from, event->to,
                            messages_of_event(*event) +
                                " left it after an undo, probably to consumers. If they were "
                                "purged, add --event " +
                                event->id()});
        }
        throw nothing_found(consumed_hint);
    }

    NoSuchEvent nothing_found(std::string hint) const {
        if (!is_fully_logged_) {
            hint += " --since looks further back than a day.";
        }
        if (doubts_.empty()) {
            return no_such_event(subject_, past_.queue, "", hint);
        }
        if (!past_.has_undo_log) {
            hint += ' ' + exact_undo_hint(QueueType::classic);
        }
        const auto& [from, to, cause] = doubts_.front();
        return no_such_event(subject_, past_.queue,
                             ". The time " +
                                 (from == Timestamp() ? "up" : "from " + moment_text(from)) +
                                 " to " + moment_text(to) + " is not covered: " + cause,
                             hint);
    }

    // Only events after the last one that was undone compete with the drop.
    void refuse_if_outweighed(const RemovalEvent& drop) {
        constexpr int backups_to_check = 60;
        for (int checked = 0; checked < backups_to_check && search_further(); ++checked) {
            for (auto& other : pending_) {
                other.locate = nullptr;  // it keeps backups open
            }
        }
        for (const auto& other : pending_) {
            if (is_undone(other)) {
                return;
            }
            if (outweighs(other, drop)) {
                throw Error(ErrorCode::failed,
                            "consumers may have caused " + describe(drop) + " (" +
                                messages_of_event(drop) + "), so you may mean " + describe(other),
                            "Nothing was restored. Add --event " + drop.id() +
                                " for the first, or --event " + other.id() + " for the second.");
            }
        }
    }

    const QueuePast& past_;
    const UndoSubject& subject_;
    std::deque<RemovalEvent> pending_;  // found and not yet considered, the last first
    std::vector<ResultGap> doubts_;
    bool is_fully_logged_ = true;  // the time that was searched so far
};

}  // namespace

ChosenEvent choose_queue_event(const QueuePast& past, const UndoSubject& subject) {
    QueueEventChoice choice(past, subject);
    return subject.event.empty() ? choice.choose_last() : choice.choose_named();
}

bool is_guess(const RemovalEvent& removal, const std::vector<ResultGap>& doubts) {
    if (removal.messages == 0U) {
        return false;
    }
    // After a hole, a log shows the event but not its messages. A stream keeps what is consumed.
    const bool knows_messages =
        (removal.is_proven() && removal.messages) || removal.type == QueueType::stream;
    return !knows_messages || !doubts.empty();
}

}  // namespace hot_backup
