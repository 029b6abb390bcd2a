#include "sidecar/undo/plan/undo_selection.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/undo/events/episodes.hpp"
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/plan/definition_search.hpp"
#include "sidecar/undo/plan/discard_weight.hpp"
#include "sidecar/undo/plan/queue_event_choice.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"
#include "sidecar/undo/plan/selected_definitions.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

std::string queue_option(const QueueName& queue) {
    return " --queue=" + shell_word(queue_argument(queue));
}

class EventSelector {
public:
    EventSelector(const BrokerPast& past, const UndoQuery& query) : past_(past), query_(query) {}

    UndoSelection run() {
        constexpr std::size_t backups_for_many_queues = 8;
        for (const auto& argument : query_.queues) {
            (is_pattern(argument) ? patterns_ : names_).push_back(argument);
        }
        const bool names_vhost = query_.vhost && query_.queues.empty() && !query_.all;
        const bool has_one_name =
            query_.exchange || names_vhost || (names_.size() == 1 && patterns_.empty());
        selection_.is_single = has_one_name && query_.events.size() <= 1;
        if (!selection_.is_single) {
            chain_.keep_open(backups_for_many_queues);
        }
        if (has_one_name) {
            select_subject();
        } else if (query_.all) {
            select_period();
        } else if (!query_.events.empty()) {
            select_ids();
        } else {
            select_names();
            select_patterns();
        }
        if (!query_.allows_guesses) {
            leave_out_named_guesses();
        }
        name_guesses();
        std::ranges::stable_sort(selection_.removals, {},
                                 [](const ChosenEvent& chosen) { return chosen.event.to; });
        select_definitions(past_, query_, selection_);
        return std::move(selection_);
    }

private:
    bool is_pattern(const std::string& argument) const {
        const auto marked = split_at_marked_slash(argument);
        const auto text = marked ? marked->vhost + marked->name : argument;
        if (text.find_first_of("*?[") == std::string::npos || !query_.events.empty()) {
            return false;
        }
        const auto literals = possible_queue_names(argument, query_.vhost);
        for (auto index = chain_.ids().size(); index-- > 0;) {
            const auto backup = open_if_readable(chain_, index);
            const auto exists = [&](const QueueName& name) {
                return backup->files().has_queue(name) || backup->logged_queues().contains(name);
            };
            if (backup && std::ranges::any_of(literals, exists)) {
                return false;
            }
            if (backup && query_.since && backup->set().instant < *query_.since) {
                break;
            }
        }
        return true;
    }

    bool matches(const std::string& pattern, const QueueName& queue) const {
        const auto fits = [](const std::string& wildcards, const std::string& name) {
            return ::fnmatch(wildcards.c_str(), name.c_str(), 0) == 0;
        };
        return std::ranges::any_of(
            possible_queue_names(pattern, query_.vhost), [&](const QueueName& parts) {
                const bool is_in_vhost =
                    parts.vhost == queue.vhost || (!query_.vhost && fits(parts.vhost, queue.vhost));
                return is_in_vhost && fits(parts.name, queue.name);
            });
    }

    // A part that is already undone delivers nothing.
    auto open_guess_in(const ChosenEvent& chosen) const {
        return [this, &chosen](const RemovalEvent& part) {
            return is_guess(part, chosen.doubts) && (query_.again || !past_.is_undone({part}));
        };
    }

    void add(ChosenEvent chosen) {
        if (ids_.insert(chosen.event.id()).second) {
            chosen.is_guess = std::ranges::any_of(chosen.queues, open_guess_in(chosen));
            selection_.removals.push_back(std::move(chosen));
        }
    }

    void add_without_guesses(ChosenEvent chosen) {
        if (ids_.contains(chosen.event.id())) {
            return;
        }
        const auto is_open_guess = open_guess_in(chosen);
        if (chosen.event.object != RemovalEvent::Object::queue) {
            std::ranges::copy_if(chosen.queues, std::back_inserter(guesses_), is_open_guess);
            std::erase_if(chosen.queues, is_open_guess);
        } else if (std::ranges::any_of(chosen.queues, is_open_guess)) {
            guesses_.push_back(chosen.event);
            return;
        }
        add(std::move(chosen));
    }

    std::uint64_t count_open_messages(const ChosenEvent& chosen) const {
        std::uint64_t messages = 0;
        for (const auto& part : chosen.queues) {
            if (query_.again || !past_.is_undone({part})) {
                messages += part.messages ? *part.messages : part.locate().count;
            }
        }
        return messages;
    }

    // The command names the event, so that it cannot come to mean a later one.
    UndoStep confirmed_undo_of(const RemovalEvent& event) const {
        UndoStep step{UndoStep::Kind::undo, " --event " + event.id()};
        if (selection_.is_single) {
            step = {UndoStep::Kind::repeat, query_.events.empty() ? step.text : ""};
        } else if (event.object == RemovalEvent::Object::queue) {
            step.text = queue_option(event.name) + step.text;
        }
        step.text += query_.again ? " --again --yes" : " --yes";
        return step;
    }

    void leave_out_named_guesses() {
        for (const auto& chosen : selection_.removals) {
            if (chosen.is_guess) {
                selection_.not_undone.push_back(
                    {describe(chosen.event) + " is a guess, which needs --yes. It would restore " +
                         plural(count_open_messages(chosen), "message", "messages") +
                         ", and may repeat processed ones",
                     chosen.event.id(),
                     {confirmed_undo_of(chosen.event)}});
            }
        }
        std::erase_if(selection_.removals, std::mem_fn(&ChosenEvent::is_guess));
        selection_.is_single = selection_.is_single && !selection_.removals.empty();
    }

    // They share one command, which names a queue if the list may omit its event.
    void name_guesses() {
        std::map<std::string, const RemovalEvent*> distinct;
        std::string listed;
        for (const auto& guess : guesses_) {
            const bool is_new = distinct.emplace(guess.id(), &guess).second;
            if (is_new && is_worth_listing(guess, true)) {
                listed += " --event " + guess.id();
            }
        }
        for (const auto& [id, guess] : distinct) {
            const auto arguments = is_worth_listing(*guess, true)
                                       ? listed
                                       : queue_option(guess->name) + " --event " + id;
            selection_.not_undone.push_back(
                {describe(*guess) + " is a guess, which may repeat processed messages",
                 id,
                 {{UndoStep::Kind::undo, arguments + " --yes"}}});
        }
    }

    // What goes wrong with one of many concerns no other.
    std::optional<ChosenEvent> try_choose(const UndoSubject& subject) try {
        return choose_event(chain_, subject, past_.receipts);
    } catch (const Error& error) {
        if (!is_about_backup(error)) {
            throw;
        }
        selection_.not_undone.push_back({error.what(), subject.event});
        return std::nullopt;
    }

    // Adds the queues of a vhost, or the parts of an episode that lie outside the surveyed time.
    std::optional<ChosenEvent> expand(const RemovalEvent& event) {
        return try_choose({event.object, {event.name}, event.id()});
    }

    void select_subject() {
        auto subject = subject_of_query(query_);
        if (query_.events.empty()) {
            add(choose_event(chain_, subject, past_.receipts));
        }
        for (const auto& id : query_.events) {
            subject.event = id;
            add(choose_event(chain_, subject, past_.receipts));
        }
    }

    void select_period() {
        const auto is_in_scope = [&](const QueueName& name) {
            return !query_.vhost || name.vhost == *query_.vhost;
        };
        auto survey = survey_removals(
            chain_, {query_.since.value(), query_.until.value_or(Timestamp::max()), is_in_scope});
        std::erase_if(survey.removals, [&](const auto& event) { return !is_in_scope(event.name); });
        leave_out_routine(survey.removals);
        for (auto& episode : fold_episodes(std::move(survey.removals))) {
            const auto& event = episode.whole;
            const bool may_be_partial =
                is_of_window(event) && (query_.until || episode_start(event) < *query_.since);
            if (event.object == RemovalEvent::Object::exchange) {
                add({event});
            } else if (event.object == RemovalEvent::Object::queue && !may_be_partial) {
                add_without_guesses({event, std::move(episode.parts)});
            } else if (auto chosen = expand(event); chosen && narrow_to_period(*chosen)) {
                add_without_guesses(std::move(*chosen));
            }
        }
        name_unsearched(survey, *query_.since);
    }

    // The undo of an earlier event would revive a queue that has ended routinely since.
    void extend_routine_to_ended_queues(std::vector<RemovalEvent>& events) const {
        const auto newest = chain_.open(chain_.ids().size() - 1);
        std::map<QueueName, const RemovalEvent*> last_events;
        for (const auto& event : events) {
            if (event.object == RemovalEvent::Object::queue) {
                auto& last = last_events[event.name];
                last = last == nullptr || last->to < event.to ? &event : last;
            }
        }
        for (auto& event : events) {
            const bool has_ended = event.object == RemovalEvent::Object::queue &&
                                   last_events.at(event.name)->is_routine &&
                                   !newest->files().has_queue(event.name);
            event.is_routine = event.is_routine || has_ended;
        }
    }

    void leave_out_routine(std::vector<RemovalEvent>& events) {
        extend_routine_to_ended_queues(events);
        const auto had_messages = [](const RemovalEvent& event) {
            return event.is_routine && event.messages > 0U;
        };
        if (const auto last = std::ranges::find_if(events, had_messages); last != events.end()) {
            const auto count =
                static_cast<std::size_t>(std::ranges::count_if(events, had_messages));
            selection_.not_undone.push_back(
                {"this leaves " + plural(count, "event", "events") +
                     " of queues that ended routinely with messages, such as " + describe(*last) +
                     ". `undo --verbose` lists them",
                 last->id(),
                 {},
                 false});
        }
        std::erase_if(events, [](const RemovalEvent& event) { return event.is_routine; });
    }

    // A vhost's deletion is only known to lie between two backups, but a log may have the times of
    // its queues. Returns false if they all ended before the period.
    bool narrow_to_period(ChosenEvent& chosen) const {
        if (chosen.event.object != RemovalEvent::Object::vhost || chosen.queues.empty()) {
            return true;
        }
        std::erase_if(chosen.queues, [&](const auto& queue) { return queue.to < *query_.since; });
        return !chosen.queues.empty();
    }

    void name_unsearched(const RemovalSurvey& survey, Timestamp since) {
        for (const auto& failure : survey.failures) {
            selection_.not_undone.push_back({failure});
        }
        struct Uncovered {
            std::set<QueueName> queues = {};
            Timestamp from = Timestamp::max();
            Timestamp to = {};
        };
        std::map<std::string, Uncovered> by_cause;
        for (const auto& [queue, gaps] : survey.unobserved) {
            for (const auto& gap : gaps) {
                if (gap.to > since) {
                    auto& time = by_cause[gap.cause];
                    time.queues.insert(queue);
                    time.from = std::min(time.from, std::max(gap.from, since));
                    time.to = std::max(time.to, gap.to);
                }
            }
        }
        for (const auto& [cause, time] : by_cause) {
            const auto others = time.queues.size() - 1;
            selection_.not_undone.push_back(
                {describe(*time.queues.begin()) +
                     (others == 0 ? "" : " and " + plural(others, "other queue", "other queues")) +
                     " may have lost messages without a record between " + moment_text(time.from) +
                     " and " + moment_text(time.to) + ": " + cause,
                 "",
                 {},
                 cause != excluded_from_undo_log});
        }
    }

    // Most events are recent, so each round goes four times as far back as the one before.
    void select_ids() {
        std::set<std::string> wanted(query_.events.begin(), query_.events.end());
        const auto& backups = chain_.ids();
        const auto limit = query_.since.value_or(Timestamp());
        auto since = Timestamp::max();
        std::vector<std::string> failures;
        for (std::size_t reach = 3; !wanted.empty() && since > limit; reach *= 4) {
            since = reach < backups.size()
                        ? std::max(limit, time_of_backup(backups[backups.size() - reach]))
                        : limit;
            failures = find_ids(wanted, since);
        }
        if (!wanted.empty()) {
            throw Error(ErrorCode::failed,
                        "the backups show no event " +
                            joined({wanted.begin(), wanted.end()}, ", ") +
                            (failures.empty() ? "" : "; " + failures.front()),
                        "Nothing was restored. `rabbitmq-hot-backup undo` lists the recent "
                        "events. For one that it does not list, also name the queue.");
        }
    }

    // Removes those that it finds from `wanted`. Returns what it could not search.
    std::vector<std::string> find_ids(std::set<std::string>& wanted, Timestamp since) {
        auto survey = survey_removals(chain_, {since});
        for (const auto& event : survey.removals) {
            if (wanted.erase(event.id()) == 0) {
                continue;
            }
            if (event.object == RemovalEvent::Object::exchange) {
                add({event});
            } else if (event.object == RemovalEvent::Object::queue && !event.discard) {
                add({event, {event}});
            } else if (auto chosen = expand(event)) {
                add(std::move(*chosen));
            }
        }
        if (!wanted.empty()) {
            auto found = find_definition_events(chain_, {since});
            for (auto& event : found.events) {
                if (event.kind != DefinitionEvent::Kind::addition && wanted.erase(event.id()) > 0) {
                    selection_.definitions.push_back(std::move(event));
                }
            }
            survey.failures.append_range(std::views::as_rvalue(found.warnings));
        }
        return survey.failures;
    }

    std::optional<ChosenEvent> last_event_of(const std::vector<QueueName>& names) {
        return try_choose({RemovalEvent::Object::queue, names, "", query_.since});
    }

    void select_names() {
        for (const auto& name : names_) {
            if (auto chosen = last_event_of(possible_queue_names(name, query_.vhost))) {
                add(std::move(*chosen));
            }
        }
    }

    void select_patterns() {
        if (patterns_.empty()) {
            return;
        }
        const auto since = query_.since.value_or(now() - recent_event_age);
        const auto is_matched = [&](const QueueName& queue) {
            return std::ranges::any_of(
                patterns_, [&](const std::string& pattern) { return matches(pattern, queue); });
        };
        auto survey = survey_removals(chain_, {since, Timestamp::max(), is_matched});
        leave_out_routine(survey.removals);
        std::map<QueueName, RemovalEvent> queues;  // with the last event of each
        for (const auto& event : survey.removals) {
            if (event.object == RemovalEvent::Object::queue) {
                queues.try_emplace(event.name, event);
            }
        }
        auto accident = Timestamp::max();
        for (const auto& [queue, last] : queues) {
            survey.unobserved.erase(queue);  // its choice has its own doubts
            auto chosen = last_event_of({queue});
            if (chosen && chosen->event.is_routine) {
                chosen = expand(last);
            }
            if (chosen) {
                accident = std::min(accident, chosen->event.from);
                add_without_guesses(std::move(*chosen));
            }
        }
        for (const auto& pattern : patterns_) {
            if (std::ranges::none_of(queues,
                                     [&](auto& queue) { return matches(pattern, queue.first); })) {
                selection_.not_undone.push_back(
                    {"no queue that matches " + pattern + " has an event since " +
                     moment_text(since) + ". Outside vhost /, use VHOST/PATTERN or --vhost"});
            }
        }
        name_unsearched(survey, query_.since.value_or(accident));
    }

    const BrokerPast& past_;
    const UndoQuery& query_;
    BackupChain& chain_ = past_.chain;
    std::vector<std::string> names_;
    std::vector<std::string> patterns_;
    std::set<std::string> ids_;  // of the selected removals
    std::vector<RemovalEvent> guesses_;
    UndoSelection selection_;
};

}  // namespace

std::vector<std::string> UndoSelection::event_ids() const {
    std::vector<std::string> ids;
    ids.reserve(removals.size() + definitions.size());
    for (const auto& chosen : removals) {
        ids.push_back(chosen.event.id());
    }
    for (const auto& event : definitions) {
        ids.push_back(event.id());
    }
    return ids;
}

std::set<std::string> UndoSelection::vhosts_of_removals() const {
    std::set<std::string> vhosts;
    for (const auto& chosen : removals) {
        vhosts.insert(chosen.event.name.vhost);
    }
    return vhosts;
}

bool BrokerPast::is_undone(const std::vector<RemovalEvent>& parts) const {
    return std::ranges::all_of(parts, [&](const RemovalEvent& part) {
        return find_undo(receipts.of(part.name), part).has_value();
    });
}

std::string event_arguments(const RemovalEvent& event) {
    return queue_option(event.name) + " --event " + event.id() +
           (is_guess(event, {}) ? " --yes" : "");
}

UndoSubject subject_of_query(const UndoQuery& query) {
    using enum RemovalEvent::Object;
    const auto id = query.events.empty() ? "" : query.events.front();
    if (!query.queues.empty()) {
        return {queue, possible_queue_names(query.queues.front(), query.vhost), id, query.since};
    }
    if (query.exchange) {
        return {exchange, possible_queue_names(*query.exchange, query.vhost), id, query.since};
    }
    return {vhost, {QueueName{query.vhost.value_or(""), ""}}, id, query.since};
}

UndoSelection select_events(const BrokerPast& past, const UndoQuery& query) {
    return EventSelector(past, query).run();
}

}  // namespace hot_backup
