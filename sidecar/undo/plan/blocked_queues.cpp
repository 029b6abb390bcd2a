#include "sidecar/undo/plan/blocked_queues.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/transfer/definitions/type_conflicts.hpp"
#include "sidecar/undo/events/episodes.hpp"
#include "sidecar/undo/plan/definition_search.hpp"
#include "sidecar/undo/plan/discard_cause.hpp"
#include "sidecar/undo/plan/discard_weight.hpp"
#include "sidecar/undo/plan/selected_definitions.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class BlockedQueueFinder {
public:
    BlockedQueueFinder(const UndoInput& input, UndoPlan& plan, RestoreListener& listener)
        : input_(input), plan_(plan), listener_(listener) {}

    void run() {
        for (const auto& chosen : input_.selection.removals) {
            const auto& event = chosen.event;
            if (is_of_window(event) || event.is_expiry) {
                with_causes_.push_back(&chosen);
            }
        }
        const bool is_single = input_.selection.is_single;
        if (scope_.as || plan_.queues.empty() || (is_single && with_causes_.empty())) {
            return;
        }
        auto target = input_.environment.connect();
        live_ = target->read_definitions({input_.selection.vhosts_of_removals(), true}, {}, {});
        rules_ = target->definition_rules();
        if (!is_single) {
            leave_out_unfit_queues(*target);
        }
        target.reset();
        if (!with_causes_.empty()) {
            withhold_removed_causes();
            leave_out_causes_in_force();
        }
    }

private:
    void leave_out(const RemovalEvent& event, const std::string& reason,
                   std::vector<UndoStep> remedy) {
        requested_.erase(event.name);
        std::erase(scope_.queues, event.name);
        plan_.not_undone.push_back(
            {describe(event.name) + " gets nothing: " + reason, event.id(), std::move(remedy)});
    }

    static UndoStep restore_as_copy(const RemovalEvent& event) {
        return {UndoStep::Kind::undo,
                event_arguments(event) + " --as=" + shell_word(event.name.name + ".rescue")};
    }

    // Either would end the restore job.
    void leave_out_unfit_queues(TransferTarget& target) {
        for (const auto& [name, queue] : plan_.queues) {
            if (!requested_.contains(name)) {
                continue;
            }
            const auto& event = queue.events.back();
            const auto live = live_.find(queue_key(name));
            const auto type = live != live_.end() ? queue_type_of(live->second) : event.type;
            if (!queue.is_defined && !target.look_at_queues({name}).at(0)) {
                leave_out(event, "no backup has a durable definition for it. Declare it first",
                          {{UndoStep::Kind::repeat}});
            } else if (type != event.type &&
                       !adopts_live_type(event.type, type, scope_.definitions)) {
                leave_out(event, "it is now a " + type.name() + " queue", {restore_as_copy(event)});
            }
        }
    }

    // The live definitions, as they will be when the messages are delivered.
    DefinitionSet after_declarations() const {
        const auto& ours = *scope_.merged_definitions;
        std::vector<QueueMove> moves;
        for (const auto& name : scope_.queues) {
            if (ours.contains(queue_key(name))) {
                moves.push_back({name, name});
            }
        }
        auto difference = compare_definitions(ours, live_, moves, rules_, scope_.definitions);
        auto definitions = live_;
        for (auto& missing : difference.missing) {
            definitions[missing.key] = {std::move(missing.text), std::move(missing.declaration)};
        }
        return definitions;
    }

    // The backup before an expiry has the policy that caused it. Correcting a policy also adds an
    // event to the period.
    void withhold_removed_causes() {
        const auto later = after_declarations();
        auto current = live_;
        for (const auto& queue : in_category(later, Category::queues)) {
            current.insert(queue);
        }
        std::set<DefinitionKey> policies;
        for (const auto* chosen : with_causes_) {
            const auto cause = find_cause_in_force(chosen->event, later);
            if (cause && !find_cause_in_force(chosen->event, current)) {
                std::ranges::copy_if(cause->sources, std::inserter(policies, policies.end()),
                                     &DefinitionKey::is_policy);
            }
        }
        for (const auto& policy : policies) {
            scope_.definitions.reversals[policy] = DefinitionReversal();
            listener_.warning(describe(policy) +
                              " is not restored, because it would remove the messages again");
        }
    }

    // All queues that a policy blocks share one command line.
    void leave_out_causes_in_force() {
        const auto later = after_declarations();
        std::vector<std::pair<const RemovalEvent*, std::string>> by_policy;
        std::vector<UndoStep> remedy;
        for (const auto* chosen : with_causes_) {
            const auto& event = chosen->event;
            const bool is_open = requested_.contains(event.name) &&
                                 (input_.options.again || !input_.past.is_undone(chosen->queues));
            const auto cause = is_open ? find_cause_in_force(event, later) : std::nullopt;
            if (!cause) {
                continue;
            }
            if (event.is_expiry && input_.selection.is_single) {
                plan_.not_undone.push_back({cause->text + ", so the queue will expire again",
                                            "",
                                            {lift(*cause), {UndoStep::Kind::repeat}},
                                            false});
            } else if (cause->command.empty()) {
                leave_out(event, cause->text, {restore_as_copy(event)});
            } else {
                by_policy.emplace_back(&event, cause->text);
                if (auto step = lift(*cause); !std::ranges::contains(remedy, step)) {
                    remedy.push_back(std::move(step));
                }
            }
        }
        remedy.push_back({UndoStep::Kind::repeat});
        for (const auto& [event, reason] : by_policy) {
            leave_out(*event, reason, remedy);
        }
    }

    // A policy that was changed has other settings too, so the change is undone instead.
    UndoStep lift(const CauseInForce& cause) {
        const auto& events = definition_events();
        std::string arguments;
        for (const auto& source : cause.sources) {
            const auto last = std::ranges::find(events, source, &DefinitionEvent::key);
            if (last == events.end() || last->kind != DefinitionEvent::Kind::change ||
                find_changes_back(events).contains(last->id())) {
                return {UndoStep::Kind::shell, cause.command};
            }
            arguments += " --event " + last->id();
        }
        return {UndoStep::Kind::undo, arguments};
    }

    const std::vector<DefinitionEvent>& definition_events() {
        if (!definition_events_) {
            auto since = Timestamp::max();
            for (const auto* chosen : with_causes_) {
                const auto& event = chosen->event;
                since = std::min(
                    since, event.discard ? episode_start(event) : event.from - recent_event_age);
            }
            // A queue learns of a new policy a little after the broker has stored it.
            since -= std::chrono::seconds(5);
            definition_events_ = find_definition_events(input_.past.chain, {since}).events;
        }
        return *definition_events_;
    }

    const UndoInput& input_;
    UndoPlan& plan_;
    RestoreListener& listener_;
    TransferRequest& scope_ = plan_.request.scope;
    std::map<QueueName, RequestedUndo::Queue>& requested_ = plan_.request.undo.value().queues;
    std::vector<const ChosenEvent*> with_causes_;
    DefinitionSet live_;
    DefinitionRules rules_;
    std::optional<std::vector<DefinitionEvent>> definition_events_;
};

}  // namespace

void leave_out_blocked_queues(const UndoInput& input, UndoPlan& plan, RestoreListener& listener) {
    BlockedQueueFinder(input, plan, listener).run();
}

}  // namespace hot_backup
