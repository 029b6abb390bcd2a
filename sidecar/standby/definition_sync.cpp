#include "sidecar/standby/definition_sync.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/transfer/definitions/links.hpp"
#include "sidecar/transfer/restore/delayed_messages.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds standby_rules_time{30};

// The standby's reason for rejecting each definition.
using RefusedChanges = std::map<DefinitionKey, std::string>;

// The standby as it is now, and what is left to do there.
struct StandbyComparison {
    BrokerMetadata standby;
    DefinitionPlan plan;
};

StandbyComparison compare_with_standby(PluginTarget& target, const BrokerMetadata& backup,
                                       const StandbyWishes& wishes) {
    BrokerSnapshot stored(*target.plugin());
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    auto standby = read_broker_metadata(snapshot, target.identity().rabbitmq_version);
    standby.remove(wishes.exclusion);
    auto plan = plan_definitions(backup, standby, read_standby_rules(target), wishes);
    return {std::move(standby), std::move(plan)};
}

// Changes that go to the standby in one operation.
class ChangeBatch {
public:
    void add(const DefinitionKey& key, const erlang::Term& definition) {
        keys_.push_back(key);
        definitions_.push_back(definition);
    }
    bool empty() const { return keys_.empty(); }

    void submit(PluginTarget& target, const std::string& operation, RefusedChanges& refused) const {
        for (const auto& refusal : submit_definitions(*target.plugin(), operation, definitions_)) {
            const auto& key = keys_.at(refusal.number);
            refused.emplace(key, without_credentials(key, refusal.reason));
        }
    }

private:
    std::vector<DefinitionKey> keys_;
    std::vector<erlang::Term> definitions_;
};

// Policies are removed after the declarations, so that no queue is briefly without one.
ChangeBatch removals_of(const DefinitionPlan& plan, bool of_policies) {
    ChangeBatch batch;
    std::for_each(plan.changes.rbegin(), plan.changes.rend(), [&](const PlannedChange& change) {
        if (change.removal && change.key.is_policy() == of_policies) {
            batch.add(change.key, *change.removal);
        }
    });
    return batch;
}

// Returns the queues that it has declared.
std::set<QueueName> declare_planned(PluginTarget& target, const DefinitionPlan& plan,
                                    const std::function<bool(const DefinitionKey&)>& selected,
                                    RefusedChanges& refused) {
    ChangeBatch batch;
    std::set<QueueName> queues;
    for (const auto& change : plan.changes) {
        if (change.declaration && !change.removal && selected(change.key)) {
            batch.add(change.key, *change.declaration);
            if (change.key.category == Category::queues) {
                queues.insert(change.key.resource());
            }
        }
    }
    batch.submit(target, "declare", refused);
    std::erase_if(queues,
                  [&](const QueueName& queue) { return refused.contains(queue_key(queue)); });
    return queues;
}

std::map<QueueName, StandbyQueue> wanted_standby_queues(const DefinitionSet& wanted,
                                                        const std::string& rabbitmq_version) {
    const QueuePolicies policies(wanted);
    std::map<QueueName, StandbyQueue> queues;
    for (const auto& [key, definition] : in_category(wanted, Category::queues)) {
        queues[key.resource()] =
            StandbyQueue::of(key.resource(), definition, policies, rabbitmq_version);
    }
    return queues;
}

std::map<QueueName, StandbyQueue> queues_in_place(const StandbyComparison& now) {
    auto queues = wanted_standby_queues(now.plan.wanted.definitions, now.standby.rabbitmq_version);
    std::erase_if(queues, [&](const auto& queue) {
        return !now.standby.definitions.contains(queue_key(queue.first));
    });
    for (const auto& change : now.plan.changes) {
        if (change.key.category == Category::queues) {
            queues.erase(change.key.resource());
        }
    }
    return queues;
}

// Counts what was planned and is not `left`, and names the rest.
void report_outcome(const std::vector<PlannedChange>& planned,
                    const std::vector<PlannedChange>& left, const RefusedChanges& refused,
                    DefinitionChanges& changes) {
    using Action = PlannedChange::Action;
    std::set<DefinitionKey> open;
    std::map<std::string, std::vector<std::string>> failures;
    for (const auto& change : left) {
        if (change.action == Action::lift) {
            continue;
        }
        open.insert(change.key);
        const auto reason = refused.find(change.key);
        failures[std::string(change.action == Action::add      ? "missing on the standby"
                             : change.action == Action::remove ? "still on the standby"
                                                               : "different on the standby") +
                 (reason == refused.end() ? "" : ": " + reason->second)]
            .push_back(describe(change.key));
    }
    for (const auto& [what, names] : failures) {
        changes.problems.push_back(abridged(names) + ": " + what);
    }
    for (const auto& change : planned) {
        if (change.action != Action::lift && !open.contains(change.key)) {
            ++(change.action == Action::add      ? changes.added
               : change.action == Action::remove ? changes.removed
                                                 : changes.changed);
        }
    }
}

// The lines are stored in the standby state, which must stay small.
void cap_report(std::vector<std::string>& lines) {
    constexpr std::size_t most = 50;
    if (lines.size() > most) {
        const auto others = lines.size() - most;
        lines.resize(most);
        lines.push_back("and " + std::to_string(others) + " more definition problems");
    }
}

}  // namespace

StandbyRules read_standby_rules(PluginTarget& target) {
    StandbyRules rules{target.definition_rules()};
    const auto result = target.plugin()->call("standby_rules", make_map({}), standby_rules_time);
    const MapFields fields("answer to standby_rules", result);
    for (const auto& component : fields.texts("parameter_components")) {
        rules.parameter_components.insert(component);
    }
    for (const auto& user : fields.texts("default_users")) {
        rules.configured.insert({Category::users, {}, user});
    }
    for (const auto& parameter : fields.maps("default_parameters")) {
        const auto component = parameter.text("component");
        rules.configured.insert({Category::parameters, parameter.text("vhost"),
                                 component + ' ' + parameter.text("name"), component});
    }
    return rules;
}

DefinitionSync::DefinitionSync(PluginTarget& target, OwnDefinitions own, bool quorum,
                               Exclusion exclusion)
    : target_(target),
      wishes_{.own = std::move(own), .quorum = quorum, .exclusion = std::move(exclusion)} {}

DefinitionChanges DefinitionSync::apply(Snapshot& backup, const std::string& rabbitmq_version,
                                        Mode mode, const std::function<void()>& before_change) {
    auto metadata = read_broker_metadata(backup, rabbitmq_version);
    metadata.remove(wishes_.exclusion);
    DefinitionChanges changes;
    if (mode == Mode::follow && settled_ && metadata == backup_) {
        changes = *settled_;
    } else {
        settled_.reset();
        backup_ = std::move(metadata);
        if (mode == Mode::inspect) {
            auto wanted = plan_from_scratch(false).wanted;
            queues_ =
                wanted_standby_queues(wanted.definitions, target_.identity().rabbitmq_version);
            changes.problems = std::move(wanted.problems);
            changes.notices = std::move(wanted.notices);
        } else if (converge(before_change, changes)) {
            settled_.emplace();
            settled_->held_back = changes.held_back;
            settled_->problems = changes.problems;
            settled_->notices = changes.notices;
        }
    }
    cap_report(changes.problems);
    cap_report(changes.notices);
    return changes;
}

DefinitionPlan DefinitionSync::plan_from_scratch(bool promoted) const {
    auto wishes = wishes_;
    wishes.promoted = promoted;
    return plan_definitions(backup_, {target_.identity().rabbitmq_version},
                            read_standby_rules(target_), wishes);
}

std::vector<std::string> DefinitionSync::release(HeldBack kind) {
    settled_.reset();
    const auto before = plan_from_scratch(false).wanted;
    if (before.held_back.empty()) {
        return {};
    }
    RefusedChanges refused;
    declare_planned(
        target_, plan_from_scratch(true),
        [&](const DefinitionKey& key) {
            return before.held_back.contains(key) &&
                   key.is_policy() == (kind == HeldBack::policies);
        },
        refused);
    std::vector<std::string> problems;
    for (const auto& [key, reason] : refused) {
        problems.push_back(describe(key) + ": missing on the standby: " + reason);
    }
    ChangeBatch stand_ins;
    for (const auto& [key, definition] : before.definitions) {
        if (kind == HeldBack::policies && is_stand_in(key)) {
            stand_ins.add(key, definition.declaration);
        }
    }
    stand_ins.submit(target_, "standby_remove", refused);
    cap_report(problems);
    return problems;
}

bool DefinitionSync::may_have_delayed_messages(Snapshot& backup) const {
    std::vector<DelayedMessages> delayed;
    for (const auto& [key, definition] : in_category(backup_.definitions, Category::exchanges)) {
        if (text_of(definition.text, "type") == delayed_exchange_type) {
            delayed.push_back({.exchange = {key.resource(), key.resource()}});
        }
    }
    count_in_metadata(delayed, backup, backup_.rabbitmq_version);
    return std::ranges::any_of(
        delayed, [](const auto& waiting) { return waiting.messages != std::uint64_t{0}; });
}

bool DefinitionSync::converge(const std::function<void()>& before_change,
                              DefinitionChanges& changes) {
    auto now = compare_with_standby(target_, backup_, wishes_);
    const auto planned = now.plan.changes;
    RefusedChanges refused;
    if (!planned.empty() || !now.plan.rings.empty()) {
        before_change();
    }
    if (!planned.empty()) {
        if (const auto removals = removals_of(now.plan, false); !removals.empty()) {
            removals.submit(target_, "standby_remove", refused);
            now = compare_with_standby(target_, backup_, wishes_);
        }
        changes.empty_queues = declare_planned(
            target_, now.plan, [](const DefinitionKey&) { return true; }, refused);
        removals_of(now.plan, true).submit(target_, "standby_remove", refused);
        now = compare_with_standby(target_, backup_, wishes_);
    }
    queues_ = queues_in_place(now);
    std::erase_if(changes.empty_queues,
                  [&](const QueueName& queue) { return !queues_.contains(queue); });
    changes.held_back = now.plan.wanted.held_back.size();
    changes.problems = std::move(now.plan.wanted.problems);
    changes.notices = std::move(now.plan.wanted.notices);
    report_outcome(planned, now.plan.changes, refused, changes);
    bool complete = now.plan.changes.empty();
    for (const auto& ring : restore_hash_rings(now.plan.rings, target_)) {
        if (ring.restored) {
            ++changes.changed;
        } else {
            changes.problems.push_back(ring.text);
            complete = false;
        }
    }
    return complete;
}

void DefinitionSync::recreate_queue(const QueueName& queue) {
    const auto key = queue_key(queue);
    // An interruption from here on leaves the standby without the queue.
    auto settled = std::exchange(settled_, std::nullopt);
    RefusedChanges refused;
    ChangeBatch removal;
    removal.add(key, backup_.definitions.at(key).declaration);
    removal.submit(target_, "standby_remove", refused);
    auto now = compare_with_standby(target_, backup_, wishes_);
    ChangeBatch limits;
    for (const auto& change : now.plan.changes) {
        if (change.action == PlannedChange::Action::lift) {
            limits.add(change.key, *change.removal);
        }
    }
    if (!limits.empty()) {
        limits.submit(target_, "standby_remove", refused);
        now = compare_with_standby(target_, backup_, wishes_);
    }
    // Only apply() can tell its caller of other queues that are empty.
    const auto is_selected = [&](const DefinitionKey& other) {
        return other.vhost == queue.vhost && (other.category != Category::queues || other == key);
    };
    if (!declare_planned(target_, now.plan, is_selected, refused).contains(queue)) {
        throw Error(ErrorCode::failed,
                    describe(key) + " cannot be declared again on the standby" +
                        (refused.contains(key) ? ": " + refused.at(key) : ""),
                    "See the standby's log.");
    }
    if (!backup_.rings.empty()) {
        restore_hash_rings(compare_with_standby(target_, backup_, wishes_).plan.rings, target_);
    }
    if (refused.empty()) {
        settled_ = std::move(settled);
    }
}

}  // namespace hot_backup
