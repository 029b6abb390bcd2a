#include "sidecar/undo/plan/selected_definitions.hpp"

#include "sidecar/undo/plan/definition_search.hpp"
#include "sidecar/undo/plan/merged_definitions.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class DefinitionSelector {
public:
    DefinitionSelector(const BrokerPast& past, const UndoQuery& query, UndoSelection& selection)
        : past_(past), query_(query), selection_(selection) {}

    void run() {
        if (query_.user) {
            select_user(*query_.user);
        } else if (query_.all) {
            search_period();
            leave_out_removed_additions();
            select_found();
            select_additions();
        } else if (!selection_.is_single) {
            search_around_selection();
            select_additions();
        } else if (selection_.removals.front().event.object == RemovalEvent::Object::vhost) {
            search_users_of(selection_.removals.front().event);
            select_found();
        }
        auto& events = selection_.definitions;
        std::ranges::stable_sort(events, {}, &DefinitionEvent::to);
        reversed_.append_range(events);
        selection_.reversals = reversals_of(std::move(reversed_));
    }

private:
    static bool is_added(const DefinitionEvent& event) {
        return event.kind == DefinitionEvent::Kind::addition;
    }

    bool had(std::size_t backup, const std::string& vhost, const DefinitionKey& key) {
        const auto [place, is_new] = stored_.try_emplace({backup, vhost});
        if (is_new) {
            place->second = definitions_in(*past_.chain.open(backup), {vhost}).definitions;
        }
        return place->second.contains(key);
    }

    bool is_user_of(const DefinitionEvent& event, std::size_t backup, const std::string& vhost) {
        const auto user = event.user();
        return event.vhost().empty() && !user.empty() &&
               had(backup, vhost, {Category::permissions, vhost, user, user});
    }

    const DefinitionSet& live() {
        if (!live_) {
            std::set<std::string> vhosts;
            for (const auto& event : found_) {
                vhosts.merge(vhosts_of_event(event));
            }
            live_ = past_.read_live(vhosts);
        }
        return *live_;
    }

    void search(const DefinitionSearch& period) {
        auto found = find_definition_events(past_.chain, period);
        found_ = std::move(found.events);
        for (auto& warning : found.warnings) {
            const bool may_hide_wanted_event = query_.all || query_.user;
            selection_.not_undone.push_back({std::move(warning), "", {}, may_hide_wanted_event});
        }
    }

    void search_period() {
        search({query_.since.value(), query_.until.value_or(Timestamp::max())});
        if (const auto& vhost = query_.vhost) {
            std::erase_if(found_, [&](const DefinitionEvent& event) {
                return event.vhost() != *vhost && !is_user_of(event, event.before, *vhost);
            });
        }
    }

    void search_around_selection() {
        auto since = Timestamp::max();
        Timestamp until;
        std::set<std::size_t> backups;
        const auto include = [&](const auto& event) {
            since = std::min(since, event.from);
            until = std::max(until, event.to);
            backups.insert(event.after);
        };
        std::ranges::for_each(selection_.definitions, include);
        for (const auto& chosen : selection_.removals) {
            include(chosen.event);
            std::ranges::for_each(chosen.queues, include);
        }
        if (!backups.empty()) {
            search({since, until});
            std::erase_if(found_,
                          [&](const auto& event) { return !backups.contains(event.after); });
        }
    }

    void search_users_of(const RemovalEvent& vhost) {
        search({vhost.from, vhost.to});
        std::erase_if(found_, [&](const DefinitionEvent& event) {
            return event.kind != DefinitionEvent::Kind::removal ||
                   !is_user_of(event, vhost.before, vhost.name.vhost);
        });
    }

    // Whether it deleted something empty that was new in the period.
    bool removes_addition(const ChosenEvent& chosen) {
        const auto& event = chosen.event;
        const auto is_empty = [](const RemovalEvent& queue) { return queue.messages == 0U; };
        if (event.kind != RemovalEvent::Kind::deletion ||
            !std::ranges::all_of(chosen.queues, is_empty)) {
            return false;
        }
        const DefinitionKey vhost{Category::vhosts, {}, event.name.vhost};
        const auto key = event.object == RemovalEvent::Object::queue ? queue_key(event.name)
                                                                     : exchange_key(event.name);
        return std::ranges::any_of(found_, [&](const DefinitionEvent& other) {
            return is_added(other) && other.after <= event.before &&
                   (other.key == key || other.key == vhost) && !follows_deletion(other);
        });
    }

    // The user may have run the commands that an earlier undo printed for the additions.
    void leave_out_removed_additions() {
        std::set<std::string> ids;
        for (const auto& chosen : selection_.removals) {
            if (removes_addition(chosen)) {
                const auto id = chosen.event.id();
                ids.insert(id);
                selection_.not_undone.push_back(
                    {"this leaves " + describe(chosen.event) +
                         ", because it was added in this period, and had no messages",
                     id,
                     {{UndoStep::Kind::undo, " --event " + id}},
                     false});
            }
        }
        std::erase_if(selection_.removals,
                      [&](const ChosenEvent& chosen) { return ids.contains(chosen.event.id()); });
    }

    // A definition returns to its value before its first event. So one that was added stays away.
    void select_found() {
        std::map<DefinitionKey, const DefinitionEvent*> first_events;
        for (const auto& event : found_) {
            first_events[event.key] = &event;
        }
        for (const auto& event : found_) {
            const auto& first = *first_events.at(event.key);
            if (is_added(first)) {
                reversed_.push_back(event);
            } else if (!event.is_access() || query_.restore_access) {
                (is_added(event) ? reversed_ : selection_.definitions).push_back(event);
            } else if (&event == &first && !event.is_undone(live())) {
                selection_.not_undone.push_back(
                    {"the " + name_of(event.kind) + " of " + subject_of(event) +
                         ", because access may have been revoked on purpose",
                     event.id(),
                     {{UndoStep::Kind::repeat, " --restore-access"}}});
            }
        }
    }

    // Whether it only brought back what a selected deletion had removed.
    bool follows_deletion(const DefinitionEvent& addition) {
        return std::ranges::any_of(selection_.removals, [&](const ChosenEvent& chosen) {
            const auto& event = chosen.event;
            return event.kind == RemovalEvent::Kind::deletion &&
                   event.name.vhost == addition.vhost() && event.before <= addition.before &&
                   had(event.before, event.name.vhost, addition.key);
        });
    }

    // Whether it came with a new vhost, exchange or queue that the event is about, or is in.
    bool is_home_of(const DefinitionEvent& addition, const RemovalEvent& event) {
        const auto& vhost = event.name.vhost;
        const auto is_new = [&](const DefinitionKey& key) {
            return !had(addition.before, vhost, key);
        };
        if (addition.vhost() != vhost && !is_user_of(addition, addition.after, vhost)) {
            return false;
        }
        if (is_new({Category::vhosts, {}, vhost})) {
            return !addition.key.is_policy();
        }
        const auto subject = event.object == RemovalEvent::Object::queue ? queue_key(event.name)
                                                                         : exchange_key(event.name);
        const auto& declaration = addition.new_value.value().declaration;
        const bool is_its_binding =
            addition.key.category == Category::bindings &&
            (binding_source(declaration) == subject || binding_destination(declaration) == subject);
        return (addition.key == subject || is_its_binding) && is_new(subject);
    }

    // Nobody must be told to remove what this undo, or an earlier attempt at it, restores.
    bool is_restored(const DefinitionEvent& addition) {
        return follows_deletion(addition) ||
               std::ranges::any_of(selection_.removals, [&](const ChosenEvent& chosen) {
                   return is_home_of(addition, chosen.event);
               });
    }

    void select_additions() {
        if (std::ranges::none_of(found_, is_added)) {
            return;
        }
        auto& additions = selection_.additions = remaining_additions(found_, live());
        std::erase_if(additions, [&](const auto& addition) { return is_restored(addition); });
        std::ranges::stable_partition(
            additions, [](const DefinitionEvent& addition) { return addition.key.is_policy(); });
    }

    // Without --since, it takes the events between the last two backups that have any.
    void select_user(const std::string& user) {
        const auto is_of_user = [&](const DefinitionEvent& event) {
            return event.user() == user && !is_added(event);
        };
        search({query_.since.value_or(now() - recent_event_age)});
        if (!query_.since && std::ranges::none_of(found_, is_of_user)) {
            search({.is_enough = is_of_user});
        }
        const auto changes_back = find_changes_back(found_);
        auto& events = selection_.definitions;
        for (const auto& event : found_) {
            const bool is_recent =
                query_.since || events.empty() || events.front().after == event.after;
            if (!is_of_user(event) || !is_recent) {
                continue;
            }
            if (changes_back.contains(event.id())) {
                selection_.not_undone.push_back({"this leaves " + describe(event) +
                                                     ", because it took back the change before it",
                                                 event.id(),
                                                 {{UndoStep::Kind::undo, " --event " + event.id()}},
                                                 false});
            } else {
                events.push_back(event);
            }
        }
        if (events.empty()) {
            throw Error(
                ErrorCode::failed,
                "the backups show no removal or change of user " + user + " or its permissions",
                "Nothing was restored. `rabbitmq-hot-backup undo` lists the recent events.");
        }
    }

    const BrokerPast& past_;
    const UndoQuery& query_;
    UndoSelection& selection_;
    std::vector<DefinitionEvent> found_;     // the last first
    std::vector<DefinitionEvent> reversed_;  // they shape the reversals, but are not shown
    std::optional<DefinitionSet> live_;
    std::map<std::pair<std::size_t, std::string>, DefinitionSet> stored_;  // by backup and vhost
};

// An operator policy is the value of a parameter.
bool is_discarding_policy(const Json& text) {
    const auto settings = text.value("value", text).value("definition", Json::object());
    const bool has_limit = settings.contains("max-length") ||
                           settings.contains("max-length-bytes") ||
                           settings.contains("message-ttl");
    return settings.contains("expires") ||
           (has_limit && !settings.contains("dead-letter-exchange"));
}

}  // namespace

void select_definitions(const BrokerPast& past, const UndoQuery& query, UndoSelection& selection) {
    DefinitionSelector(past, query, selection).run();
}

std::set<std::string> vhosts_of_event(const DefinitionEvent& event) {
    std::set<std::string> vhosts{event.vhost()};
    for (const auto& [key, dependent] : event.dependents) {
        vhosts.insert(key.vhost);
    }
    return vhosts;
}

std::set<std::string> find_changes_back(const std::vector<DefinitionEvent>& events) {
    std::set<std::string> ids;
    std::map<DefinitionKey, const DefinitionEvent*> last_changes;
    for (auto event = events.rbegin(); event != events.rend(); ++event) {
        const auto* earlier = std::exchange(last_changes[event->key], nullptr);
        if (event->kind != DefinitionEvent::Kind::change) {
            continue;
        }
        if (earlier != nullptr && earlier->old_value->text == event->new_value->text) {
            ids.insert(event->id());
        } else {
            last_changes[event->key] = &*event;
        }
    }
    return ids;
}

std::set<std::string> find_withdrawn_limits(const std::vector<DefinitionEvent>& events) {
    std::set<std::string> ids;
    std::map<DefinitionKey, DefinitionEvent::Kind> first_kinds;
    for (const auto& event : events) {
        first_kinds[event.key] = event.kind;
    }
    for (const auto& event : events) {
        const bool was_new = first_kinds.at(event.key) == DefinitionEvent::Kind::addition;
        const bool removes_policy =
            event.kind == DefinitionEvent::Kind::removal && event.key.is_policy();
        if (was_new && removes_policy && is_discarding_policy(event.old_value.value().text)) {
            ids.insert(event.id());
        }
    }
    return ids;
}

}  // namespace hot_backup
