#include "sidecar/cli/undo/undo_list.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/cli/undo/event_output.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/undo/events/episodes.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/plan/accidents.hpp"
#include "sidecar/undo/plan/definition_search.hpp"
#include "sidecar/undo/plan/discard_cause.hpp"
#include "sidecar/undo/plan/live_check.hpp"
#include "sidecar/undo/plan/merged_definitions.hpp"
#include "sidecar/undo/plan/queue_event_choice.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"
#include "sidecar/undo/plan/selected_definitions.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// However long it takes. A continuous schedule keeps all backups of this period.
constexpr std::chrono::minutes always_listed{15};

struct ListedEvent {
    std::string id;
    EventTime time;
    OrderedJson json;
    bool is_undone = false;
    bool is_undo_incomplete = false;
    bool is_guess = false;
    bool is_access = false;
    bool is_repair = false;  // it has probably corrected an earlier event
    bool is_routine = false;
    std::string group = {};
};

class EventList {
public:
    EventList(const BrokerPast& past, const UndoArguments& arguments, Output& output)
        : past_(past), arguments_(arguments), output_(output) {}

    void print(const UndoAdviceContext& advice) {
        search();
        group();
        print_rows();
        const bool has_drop = std::ranges::any_of(rows_, [](const ListedEvent& event) {
            return event.json.at("kind") == "drop" && !event.json.contains("cause");
        });
        const auto total = plural(rows_.size(), "event", "events") + " in the backups from " +
                           moment_text(from_) + " to " + moment_text(to_) + '.' +
                           (is_cut_short_ ? " The search stopped at its time limit." : "") +
                           (has_drop ? " A drop may be a purge, or the work of consumers." : "");
        output_.paragraph(total + hidden_rows_text() + " --since looks further back.");
        if (std::ranges::all_of(rows_, &ListedEvent::is_routine)) {
            advise_on_empty_list(advice, output_);
        }
        for (const auto& step : advice.replaced_brokers()) {
            print_advice(step, output_);
        }
        suggest();
        output_.summary({{"events", count("message_type", "event")},
                         {"discards", count("message_type", "discard")},
                         {"definition_events", count("message_type", "definition_event")},
                         {"from", to_text(from_)},
                         {"to", to_text(to_)},
                         {"line", total},
                         {"command", command_.empty() ? OrderedJson() : OrderedJson(command_)},
                         {"warnings", output_.warnings()}});
    }

private:
    static std::string row(const std::string& id, const std::string& time, const std::string& kind,
                           const std::string& messages, const std::string& name) {
        return pad(id, 10) + pad(time, 31) + pad(kind, 10) + pad(messages, 10) + printable(name);
    }

    std::ptrdiff_t count(const char* field, const char* value) const {
        return std::ranges::count_if(
            rows_, [&](const ListedEvent& event) { return event.json.at(field) == value; });
    }

    bool is_shown(const ListedEvent& event) const {
        return !event.is_routine || output_.is_verbose();
    }

    std::string hidden_rows_text() const {
        const auto hidden = static_cast<std::size_t>(
            std::ranges::count_if(rows_, [&](const auto& event) { return !is_shown(event); }));
        return hidden == 0
                   ? ""
                   : " That includes " + plural(hidden, "routine deletion", "routine deletions") +
                         ", which only --verbose shows.";
    }

    std::chrono::steady_clock::time_point deadline() const {
        return arguments_.query.since ? std::chrono::steady_clock::time_point::max()
                                      : std::chrono::steady_clock::now() + event_listing_time;
    }

    void search() {
        const auto warn = [&](const std::string& text) { output_.warning(printable(text)); };
        const auto end = deadline();
        auto list = list_removals(past_.chain, arguments_.recent_start(), end, warn, always_listed);
        auto found = find_definition_events(past_.chain, {list.from, Timestamp::max(), deadline()});
        std::ranges::for_each(found.warnings, warn);
        from_ = std::max(list.from, std::min(found.from, list.to));
        to_ = list.to;
        is_cut_short_ = std::chrono::steady_clock::now() > end && has_unsearched_backups();
        auto repairs = find_changes_back(found.events);
        repairs.merge(find_withdrawn_limits(found.events));
        std::erase_if(found.events, [](const DefinitionEvent& event) {
            return event.kind == DefinitionEvent::Kind::addition;
        });
        read_live(list.removals, found.events);
        const auto episodes = fold_episodes(std::move(list.removals));
        for (const auto& episode : episodes) {
            add(episode);
        }
        for (const auto& event : found.events) {
            add(event);
            rows_.back().is_repair = repairs.contains(event.id()) || may_end_loss(event, episodes);
        }
        std::ranges::stable_sort(rows_, std::greater(),
                                 [](const ListedEvent& event) { return event.time.to; });
    }

    bool has_unsearched_backups() const {
        const auto& ids = past_.chain.ids();
        return from_ > arguments_.recent_start() && ids.size() > 1 &&
               from_ >= time_of_backup(ids[1]);
    }

    // Whether it removed or changed a policy whose limit had caused an earlier loss.
    static bool may_end_loss(const DefinitionEvent& event, const std::vector<Episode>& all) {
        const auto was_caused = [&](const Episode& episode) {
            const auto& loss = episode.whole;
            const auto start = loss.discard ? episode_start(loss) : loss.to;
            if (!(loss.discard || loss.is_expiry) || start >= event.from) {
                return false;
            }
            DefinitionSet earlier{{event.key, event.old_value.value()}};
            earlier[queue_key(loss.name)].text = {{"type", loss.type.name()}};
            return find_cause_in_force(loss, earlier).has_value();
        };
        return event.key.is_policy() && std::ranges::any_of(all, was_caused);
    }

    void read_live(const std::vector<RemovalEvent>& removals,
                   const std::vector<DefinitionEvent>& definitions) {
        std::set<std::string> vhosts;
        for (const auto& event : removals) {
            if (event.object != RemovalEvent::Object::queue) {
                vhosts.insert(event.name.vhost);
            }
        }
        for (const auto& event : definitions) {
            vhosts.merge(vhosts_of_event(event));
        }
        if (!vhosts.empty()) {
            live_ = past_.read_live(vhosts);
        }
    }

    bool is_undone(const Episode& episode) {
        const auto& event = episode.whole;
        if (event.object == RemovalEvent::Object::queue) {
            return past_.is_undone(episode.parts);
        }
        const auto key = event.object == RemovalEvent::Object::exchange
                             ? exchange_key(event.name)
                             : DefinitionKey{Category::vhosts, {}, event.name.vhost};
        if (!live_.contains(key)) {
            return false;
        }
        const auto stored = definitions_in(*past_.chain.open(event.before), {event.name.vhost});
        return has_topology_of(key, stored.definitions, live_);
    }

    bool has_incomplete_undo(const Episode& episode) const {
        return std::ranges::any_of(episode.parts, [&](const RemovalEvent& part) {
            const auto undo = find_undo(past_.receipts.of(part.name), part);
            return undo && !(undo->is_proven && part.is_proven());
        });
    }

    void add(const Episode& episode) {
        const auto& event = episode.whole;
        const bool is_queue = event.object == RemovalEvent::Object::queue;
        const bool undone = is_undone(episode);
        const bool is_incomplete = undone && is_queue && has_incomplete_undo(episode);
        std::string messages = is_queue ? "?" : "-";
        if (event.messages) {
            messages = (event.is_proven() ? "" : "~") + std::to_string(*event.messages);
        }
        const auto subject =
            name_of(event.object) + ' ' +
            (event.name.name.empty() ? event.name.vhost : queue_argument(event.name)) +
            (event.discard ? ", by " + describe(*event.discard) : "") +
            (event.is_by_restart ? ", transient messages at a restart" : "") +
            (event.is_expiry ? ", expired" : "") + (event.is_routine ? " (routine)" : "") +
            (undone ? " (undone)" : "") + (is_incomplete ? ", not proven complete" : "");
        // A discard stands at its beginning, so that this time works with --since.
        EventTime time{event.from, event.to};
        if (const auto& discard = episode.parts.front().discard) {
            time = {discard->first, discard->first};
        }
        // A restart is often the reaction to an accident, and then must not hide it.
        if (event.is_by_restart) {
            time.from -= longest_pause_in_accident;
        }
        const auto line =
            row(event.id(), (event.is_recorded() ? "at " : "by ") + moment_text(time.to),
                name_of(event.kind), messages, subject);
        rows_.push_back({.id = event.id(),
                         .time = time,
                         .json = event_json(event, line),
                         .is_undone = undone,
                         .is_undo_incomplete = is_incomplete,
                         .is_guess = is_queue && is_guess(event, {}),
                         .is_routine = event.is_routine});
    }

    void add(const DefinitionEvent& event) {
        const bool undone = event.is_undone(live_);
        const auto line = row(event.id(), "by " + moment_text(event.to), name_of(event.kind), "-",
                              subject_of(event) + (undone ? " (undone)" : ""));
        rows_.push_back({.id = event.id(),
                         .time = {event.from, event.to},
                         .json = event_json(event, line),
                         .is_undone = undone,
                         .is_access = event.is_access()});
    }

    // The accidents have places in `events`, except those of routine ones.
    static std::vector<Accident> accidents_of(const std::vector<ListedEvent>& events) {
        std::vector<std::size_t> places;
        std::vector<EventTime> times;
        for (std::size_t place = 0; place < events.size(); ++place) {
            if (!events[place].is_routine) {
                places.push_back(place);
                times.push_back(events[place].time);
            }
        }
        auto accidents = group_into_accidents(times);
        for (auto& accident : accidents) {
            for (auto& event : accident.events) {
                event = places[event];
            }
        }
        return accidents;
    }

    void group() {
        for (auto& event : rows_) {
            event.group = event.id;
        }
        for (const auto& accident : accidents_of(rows_)) {
            const auto oldest = std::ranges::max(accident.events);
            for (const auto place : accident.events) {
                rows_[place].group = rows_[oldest].id;
            }
        }
    }

    void print_row(const ListedEvent& event, const ListedEvent* previous) {
        if (previous == nullptr) {
            output_.line(row("EVENT", "TIME", "KIND", "MESSAGES", "OF"));
        } else if (previous->group != event.group) {
            output_.line("");
        }
        output_.line(event.json.at("line").get<std::string>());
    }

    void print_rows() {
        const ListedEvent* previous = nullptr;
        for (auto& event : rows_) {
            if (is_shown(event)) {
                print_row(event, std::exchange(previous, &event));
            }
            event.json["undone"] = event.is_undone;
            event.json["undo_incomplete"] = event.is_undo_incomplete;
            event.json["guess"] = event.is_guess;
            event.json["repair"] = event.is_repair;
            event.json["routine"] = event.is_routine;
            event.json["group"] = event.group;
            output_.message(event.json);
        }
    }

    void print_command(const std::string& text, const std::string& options) {
        const bool is_first = command_.empty();
        command_ = arguments_.command_line({{UndoStep::Kind::undo, options}});
        output_.paragraph((is_first ? "--event ID undoes a single event. " : "") + text);
        output_.command(command_);
    }

    // Only open events count, so that an undone one does not connect two accidents.
    void suggest() {
        auto open = rows_;
        std::erase_if(open, [](const auto& event) { return event.is_undone || event.is_repair; });
        const auto accidents = accidents_of(open);
        if (accidents.empty()) {
            return;
        }
        const auto& accident = accidents.front();
        std::vector<std::string> plain;
        std::vector<std::string> with_access;
        std::vector<std::string> guesses;
        for (const auto place : accident.events) {
            const auto& event = open[place];
            (event.is_guess ? guesses : with_access).push_back(event.id);
            if (!event.is_guess && !event.is_access) {
                plain.push_back(event.id);
            }
        }
        const bool is_earlier = std::ranges::any_of(rows_, [&](const ListedEvent& event) {
            return event.is_undone && event.time.from > accident.until;
        });
        // A period would also select these.
        const bool has_repair = std::ranges::any_of(rows_, [&](const ListedEvent& event) {
            return event.is_repair && event.time.to >= accident.since;
        });
        const bool needs_ids = is_earlier || has_repair;
        const auto period = " --all --since " + to_text(accident.since);
        const auto by_id = [](const auto& ids) { return " --event " + joined(ids, " --event "); };
        const auto heading = [&](const auto& ids) {
            const auto events = plural(ids.size(), "event", "events");
            return is_earlier ? "To undo " + events +
                                    " from before the last undone one, unless that was deliberate"
                              : "To undo the last accident (" + events + ')';
        };
        if (!plain.empty()) {
            print_command(heading(plain) + ':', needs_ids ? by_id(plain) : period);
        }
        if (with_access.size() > plain.size()) {
            print_command(heading(with_access) + ", including the access that was revoked:",
                          needs_ids ? by_id(with_access) : period + " --restore-access");
        }
        if (with_access.empty()) {
            print_command(heading(guesses) + ", as a guess:", by_id(guesses) + " --yes");
        }
    }

    const BrokerPast& past_;
    const UndoArguments& arguments_;
    Output& output_;
    std::vector<ListedEvent> rows_;  // the last first
    DefinitionSet live_;
    Timestamp from_;  // the time that was searched
    Timestamp to_;
    bool is_cut_short_ = false;
    std::string command_;  // the last that was suggested
};

}  // namespace

void list_events(const BrokerPast& past, const UndoArguments& arguments,
                 const UndoAdviceContext& advice, Output& output) {
    EventList(past, arguments, output).print(advice);
}

}  // namespace hot_backup
