#include "sidecar/undo/plan/queue_event_choice.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/plan/discard_weight.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"

#include <algorithm>
#include <ranges>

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
// outweighed by any purge or deletion of messages, and by a discard or an unexplained drop of
// more than ten times its size.
bool outweighs(const RemovalEvent& earlier, const RemovalEvent& drop) {
    if (is_drop(earlier) || earlier.discard) {
        return !earlier.is_consumed &&
               is_much_larger(earlier.messages.value_or(0), drop.messages.value_or(0));
    }
    return earlier.messages != 0U;
}

class QueueEventChoice {
public:
    QueueEventChoice(const QueuePast& past, const UndoSubject& subject)
        : past_(past), subject_(subject) {}

    // The ID of any part names an episode. At the delivery limit, that part is also its last.
    ChosenEvent choose_named() {
        std::vector<RemovalEvent> later;
        while (auto event = next_event()) {
            if (event->id() == subject_.event) {
                std::erase_if(later,
                              [&](const auto& one) { return !is_same_episode(one, *event); });
                return named_choice(take_episode(*event, std::move(later)));
            }
            if (is_of_window(*event)) {
                later.push_back(std::move(*event));
            }
        }
        throw no_such_event(subject_, past_.queue);
    }

    ChosenEvent choose_last() {
        std::vector<RemovalEvent> passed_over;
        auto episode = take_episode(find_last());
        while (episode.whole.discard && follows_accident(episode)) {
            const auto& whole = episode.whole;
            if (whole.messages != 0U && !is_undone(whole)) {
                passed_over.push_back(whole);
            }
            if (!whole.is_at_delivery_limit() && !whole.discard->cut_off.empty()) {
                doubts_.push_back({whole.to, whole.to, whole.discard->cut_off});
            }
            episode = take_episode(find_last());
        }
        const auto& event = episode.whole;
        if (is_drop(event) && !event.is_by_restart && !is_undone(event)) {
            refuse_if_outweighed(event);
        }
        if (event.kind == RemovalEvent::Kind::purge) {
            check_for_later_discard(event);
        }
        if (restart_ && !event.is_by_restart) {
            passed_over.push_back(*restart_);
        }
        ChosenEvent chosen{event, episode.parts, doubts_since(episode), {}, passed_over};
        look_for_previous_event(event);
        for (const auto& other : pending_episodes()) {
            if (!is_drop(other.whole) && other.whole.messages != 0U && !is_undone(other.whole)) {
                chosen.earlier.push_back(other.whole);
            }
        }
        return chosen;
    }

private:
    ChosenEvent named_choice(const Episode& episode) const {
        ChosenEvent chosen{episode.whole, episode.parts};
        if (episode.whole.discard) {
            // It may have continued unobserved.
            const auto end = episode.whole.to + discard_window({});
            chosen.doubts = doubts_since(episode);
            std::erase_if(chosen.doubts, [&](const ResultGap& gap) { return gap.from > end; });
        }
        return chosen;
    }

    // An unobserved time within an episode may hide one of its parts.
    std::vector<ResultGap> doubts_since(const Episode& episode) const {
        const auto& first = episode.parts.front();
        auto start = first.to;
        if (first.discard) {
            start = first.is_at_delivery_limit() ? first.discard->first : episode_start(first);
        }
        auto doubts = doubts_;
        std::erase_if(doubts, [&](const ResultGap& gap) { return gap.to <= start; });
        return doubts;
    }

    // Adds the event and its earlier parts to the later `parts`.
    Episode take_episode(const RemovalEvent& event, std::vector<RemovalEvent> parts = {}) {
        if (!event.discard) {
            return {event, {event}};
        }
        const auto start = std::max(episode_start(event), subject_.since.value_or(Timestamp()));
        while (auto found = past_.step_back(start)) {
            add_found(std::move(*found));
        }
        const auto is_part = [&](const RemovalEvent& one) { return is_same_episode(one, event); };
        parts.push_back(event);
        std::ranges::copy_if(pending_, std::back_inserter(parts), is_part);
        std::erase_if(pending_, is_part);
        std::ranges::stable_sort(parts, std::greater(), &RemovalEvent::to);
        return fold_episodes(std::move(parts)).front();
    }

    std::vector<Episode> pending_episodes() const {
        return fold_episodes({pending_.begin(), pending_.end()});
    }

    bool is_explained(const RemovalEvent& event) const {
        return event.is_consumed || follows_undo(event, past_.receipts, subject_.since);
    }

    // The discard competes with the recent events back to the last one that is no discard. An undo
    // changes nothing about that, so that a second run chooses the same, unless the discard is new.
    bool follows_accident(const Episode& discard) {
        if (discard.whole.is_at_delivery_limit() && discard.whole.messages == 0U) {
            return true;
        }
        // Any queue has a few poison messages, so they must not hide a purge of any age.
        const auto recent = subject_.since.value_or(
            is_poison(discard.whole) ? Timestamp() : past_.now - recent_event_age);
        const auto is_last_rival = [&](const RemovalEvent& event) {
            return !event.discard && !is_explained(event);
        };
        bool has_more = !is_loss_by_policy(discard.whole);
        while (has_more && std::ranges::none_of(pending_, is_last_rival)) {
            has_more = search_further(recent);
        }
        for (const auto& episode : pending_episodes()) {
            const auto& rival = episode.whole;
            const auto undo = find_undo(past_.receipts, rival);
            const bool was_settled = undo && undo->time < discard.parts.front().discard->first;
            const bool competes = rival.to >= recent && !was_settled && !is_explained(rival);
            if (competes && yields_to(discard, rival)) {
                return true;
            }
            if (is_last_rival(rival)) {
                break;
            }
        }
        return false;
    }

    // A script that runs twice purges little the second time. Only undo tables are quick to search.
    void look_for_previous_event(const RemovalEvent& event) {
        constexpr std::chrono::hours shortly_before{1};
        bool has_more = past_.has_undo_log && event.is_recorded() && !event.discard;
        while (has_more && pending_.empty() && is_fully_logged_) {
            has_more = search_further(event.to - shortly_before);
        }
    }

    // The purge may have been deliberate.
    void check_for_later_discard(const RemovalEvent& purge) {
        const auto loss = past_.discard_after(purge);
        if (!loss) {
            return;
        }
        if (was_attempted(purge, past_.receipts)) {
            doubts_.insert(doubts_.begin(), *loss);
            return;
        }
        throw NoSuchEvent(ErrorCode::failed,
                          "no log shows what " + describe(past_.queue) + " lost between " +
                              moment_text(loss->from) + " and " + moment_text(loss->to) + ": " +
                              loss->cause,
                          "Nothing was restored. If you mean the earlier purge of " +
                              messages_of_event(purge) + ", add --event " + purge.id() + '.' +
                              (past_.has_undo_log ? "" : ' ' + exact_undo_hint(purge.type)));
    }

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
        add_found(std::move(*found));
        return true;
    }

    void add_found(FoundRemovals found) {
        pending_.append_range(std::views::as_rvalue(found.removals));
        is_fully_logged_ = is_fully_logged_ && found.unobserved.empty();
        if (found.unrecorded_discard) {
            doubts_.push_back(*found.unrecorded_discard);
        }
        for (auto& gap : found.unobserved) {
            add_unobserved(std::move(gap), found.unexplained);
        }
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
    // So is a restart after an event that was not undone by then.
    RemovalEvent find_last() {
        std::string consumed_hint;
        while (auto event = next_event()) {
            if (event->is_by_restart && !was_attempted(*event, past_.receipts)) {
                restart_ = restart_.value_or(*event);
                continue;
            }
            const auto undo = find_undo(past_.receipts, *event);
            if (restart_ && undo && undo->time < restart_->to) {
                break;
            }
            if (!is_explained(*event) || was_attempted(*event, past_.receipts)) {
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
        if (!restart_) {
            throw nothing_found(consumed_hint);
        }
        return *restart_;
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
    std::optional<RemovalEvent> restart_;  // the last one that was met
    bool is_fully_logged_ = true;          // the time that was searched so far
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
    const bool may_be_dead_lettered = removal.discard && removal.discard->dead_letters;
    return !knows_messages || may_be_dead_lettered || !doubts.empty();
}

}  // namespace hot_backup
