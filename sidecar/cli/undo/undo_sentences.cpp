#include "sidecar/cli/undo/undo_sentences.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/undo/events/episodes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// "1,200 messages".
std::string messages_in_prose(std::uint64_t count) {
    auto digits = std::to_string(count);
    for (auto end = digits.size(); end > 3; end -= 3) {
        digits.insert(end - 3, ",");
    }
    return digits + (count == 1 ? " message" : " messages");
}

// The local time, with its date unless that is today.
std::string time_in_prose(Timestamp time) {
    const auto text = moment_text(time);
    const auto date = text.substr(0, text.find(' ') + 1);
    const auto begin = moment_text(now()).starts_with(date) ? date.size() : 0;
    return text.substr(begin, text.rfind(' ') - begin);
}

std::string event_in_prose(const RemovalEvent& event) {
    auto noun = event.is_expiry ? "the expiry" : "the " + name_of(event.kind);
    if (event.discard) {
        noun = describe(*event.discard);
    } else if (event.is_by_restart) {
        noun = "the restart";
    } else if (event.object != RemovalEvent::Object::queue) {
        noun += " of the " + name_of(event.object);
    }
    return noun + (event.is_recorded() ? " at " : " before ") + time_in_prose(event.to);
}

// The events of the queues that the job has restored.
std::string events_in_prose(const UndoSelection& selection, const UndoResult& result) {
    if (selection.is_single) {
        return event_in_prose(selection.removals.front().event);
    }
    const auto& events = result.events;
    const auto episodes = fold_episodes(events).size();
    if (episodes == 1) {
        return event_in_prose(events.front());
    }
    const auto kind = events.front().kind;
    const bool is_uniform =
        std::ranges::all_of(events, [&](const RemovalEvent& event) { return event.kind == kind; });
    return std::to_string(episodes) + ' ' + (is_uniform ? name_of(kind) : "event") + "s since " +
           time_in_prose(std::ranges::min(events, {}, &RemovalEvent::from).from);
}

std::string delivery_in_prose(const UndoSelection& selection, const UndoResult& result) {
    const auto& restore = result.restore;
    std::uint64_t total = 0;
    for (const auto& [queue, count] : restore.counts) {
        total += count;
    }
    const auto& first = restore.counts.begin()->first;
    const auto destination =
        restore.counts.size() > 1
            ? plural(restore.counts.size(), "queue", "queues")
            : first.name + (first.vhost == "/" ? "" : " in vhost " + first.vhost);
    const auto text = messages_in_prose(total) + " to " + destination;
    const auto events = events_in_prose(selection, result);
    if (!std::ranges::all_of(restore.queues, &QueueResult::is_complete)) {
        return text + " after " + events + ". This is not proven complete.";
    }
    return text + ": all that " + events + " removed" +
           (restore.present == 0 ? ""
                                 : ", except " + messages_in_prose(restore.present) +
                                       " that had been restored already") +
           (restore.expired == 0
                ? ""
                : ", except " + messages_in_prose(restore.expired) + " that expired") +
           '.';
}

std::string held_in_prose(const UndoResult& result) {
    auto text = "Consumers held " + messages_in_prose(result.unacknowledged) +
                " at the deletion, and may have processed them.";
    if (result.redelivered == 0) {
        return text;
    }
    return text +
           (result.redelivered == result.unacknowledged
                ? " They are"
                : ' ' + std::to_string(result.redelivered) + " of them are") +
           " marked as redelivered.";
}

// Empty if nothing is declared.
std::string declarations_in_prose(const std::vector<DefinitionFinding>& findings) {
    std::map<std::string, std::vector<std::string>> by_kind;
    std::size_t total = 0;
    for (const auto& finding : findings) {
        if (finding.state == DefinitionFinding::State::missing) {
            by_kind[finding.kind].push_back(finding.name);
            ++total;
        }
    }
    std::vector<std::string> parts;
    parts.reserve(by_kind.size());
    for (const auto& [kind, names] : by_kind) {
        auto many = kind.ends_with('s') ? kind : kind + 's';
        if (kind.ends_with('y')) {
            many = kind.substr(0, kind.size() - 1) + "ies";
        }
        const bool is_named = names.size() == 1 && (kind != "binding" || total == 1);
        parts.push_back(is_named ? kind + ' ' + names.front() : plural(names.size(), kind, many));
    }
    return total == 0
               ? ""
               : plural(total, "definition", "definitions") + ": " + joined(parts, ", ") + '.';
}

std::string nothing_in_prose(const UndoSelection& selection, const UndoResult& result,
                             bool is_plan) {
    const auto events = selection.event_ids().size();
    const bool is_left_out = std::ranges::any_of(result.not_undone, &NotUndone::is_failure);
    if (events == 0 || is_left_out || !result.restore.failures.empty()) {
        return is_plan ? "Nothing would be restored." : "Nothing was restored.";
    }
    if (events == 1 && !selection.removals.empty()) {
        return "Nothing to restore: " + event_in_prose(selection.removals.front().event) +
               " is already undone.";
    }
    return "Nothing to restore: " + plural(events, "event is", "events are") + " already undone.";
}

}  // namespace

std::vector<std::string> undo_sentences(const UndoSelection& selection, const UndoResult& result,
                                        bool is_plan) {
    const std::string verb = is_plan ? "Would restore " : "Restored ";
    const auto& restore = result.restore;
    std::vector<std::string> sentences;
    if (!restore.counts.empty()) {
        sentences.push_back(verb + delivery_in_prose(selection, result));
    }
    if (result.unacknowledged > 0) {
        sentences.push_back(held_in_prose(result));
    }
    if (restore.delayed > 0) {
        sentences.push_back(verb + messages_in_prose(restore.delayed) + " to delaying exchanges.");
    }
    if (const auto text = declarations_in_prose(restore.plan.difference.findings); !text.empty()) {
        sentences.push_back(verb + text);
    }
    if (sentences.empty()) {
        return {nothing_in_prose(selection, result, is_plan)};
    }
    if (restore.earlier > 0) {
        sentences.push_back("That includes " + messages_in_prose(restore.earlier) +
                            " from the interrupted run.");
    }
    if (!result.earlier.empty()) {
        sentences.push_back("An earlier undo has restored " +
                            plural(result.earlier.size(), "other queue", "other queues") + '.');
    }
    return sentences;
}

}  // namespace hot_backup
