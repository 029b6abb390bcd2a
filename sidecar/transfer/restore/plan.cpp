#include "sidecar/base/error.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/definitions/records.hpp"
#include "sidecar/transfer/definitions/adaptation.hpp"
#include "sidecar/transfer/definitions/isolated_copy.hpp"
#include "sidecar/transfer/definitions/links.hpp"
#include "sidecar/transfer/definitions/shards.hpp"
#include "sidecar/transfer/definitions/type_conflicts.hpp"
#include "sidecar/transfer/definitions/version_changes.hpp"
#include "sidecar/transfer/restore/delayed_messages.hpp"
#include "sidecar/transfer/restore/eviction.hpp"
#include "sidecar/transfer/restore/transfer.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace hot_backup {
namespace {

// What the names that the request gives ask of the choice.
void check_names(const std::vector<QueueName>& queues, const std::set<std::string>& vhosts,
                 const TransferRequest& request) {
    if (request.as && queues.size() != 1) {
        throw Error(ErrorCode::usage,
                    "only one queue can be renamed, but " + std::to_string(queues.size()) +
                        " were selected",
                    "Select a single queue, or keep the original names.");
    }
    if (request.to_vhost && vhosts.size() != 1) {
        throw Error(ErrorCode::usage,
                    "only one vhost can be restored into another, but queues of " +
                        std::to_string(vhosts.size()) + " were selected",
                    "Restore one vhost at a time. To keep the vhost names, omit --to-vhost and the "
                    "vhost of an AMQP URL.");
    }
}

std::set<std::string> vhosts_of(Snapshot& backup) {
    std::set<std::string> vhosts;
    backup.for_each(Category::vhosts,
                    [&](const erlang::Term& record) { vhosts.emplace(vhost_of(record).name); });
    return vhosts;
}

// For --everything, a backup or a vhost without queues is no mistake.
ChosenQueues choose_any_queues(Snapshot& backup, Selection selection) {
    const auto queues = restorable_queues(backup);
    selection.all = selection.all && !queues.empty();
    std::erase_if(selection.vhosts, [&](const std::string& vhost) {
        return !std::ranges::contains(queues, vhost, &QueueName::vhost) &&
               vhosts_of(backup).contains(vhost);
    });
    return choose_queues(queues, selection, QueueHome::backup);
}

// The vhosts that are restored with everything in them, by their names in the backup.
std::set<std::string> find_whole_vhosts(const TransferPlan& plan, Snapshot& backup,
                                        const TransferRequest& request) {
    const auto& wishes = request.definitions;
    auto vhosts =
        wishes.everything && wishes.whole_vhosts.empty() ? vhosts_of(backup) : wishes.whole_vhosts;
    const bool is_about_messages =
        request.as || request.delayed_only || wishes.messages_only || request.selects_messages;
    if (!is_about_messages) {
        vhosts.insert(plan.whole_vhosts.begin(), plan.whole_vhosts.end());
    }
    std::erase_if(vhosts, [&](const auto& vhost) { return request.exclusion.covers_vhost(vhost); });
    return vhosts;
}

// Returns the selected queues that are not excluded.
std::vector<QueueName> select_for_plan(TransferPlan& plan, Snapshot& backup,
                                       const TransferRequest& request) {
    const bool everything = request.definitions.everything;
    auto chosen = everything ? choose_any_queues(backup, request.selection)
                             : choose_queues(backup, request.selection);
    const auto& exclusion = request.exclusion;
    auto queues = request.queues;
    for (const auto& queue : chosen.queues) {
        (exclusion.covers(queue) ? plan.excluded : queues).push_back(queue);
    }
    if (queues.empty() && !plan.excluded.empty() && !everything) {
        throw Error(ErrorCode::usage, "all selected queues are excluded by " + exclusion.options(),
                    "Select more queues, or exclude fewer.");
    }
    plan.left_out = std::move(chosen.left_out);
    plan.whole_vhosts = std::move(chosen.whole_vhosts);
    plan.unmatched = exclusion;
    std::erase_if(plan.unmatched.queues, [&](const std::string& pattern) {
        const Exclusion one{.queues = {pattern}};
        return std::ranges::any_of(plan.excluded,
                                   [&](const auto& queue) { return one.covers(queue); });
    });
    std::erase_if(plan.unmatched.vhosts, [&](const std::string& pattern) {
        const Exclusion one{.vhosts = {pattern}};
        return std::ranges::any_of(vhosts_of(backup),
                                   [&](const auto& vhost) { return one.covers_vhost(vhost); });
    });
    return queues;
}

std::string target_name(const QueueName& queue, const TransferRequest& request) {
    const auto renamed = request.renamed.find(queue);
    return renamed != request.renamed.end() ? renamed->second : request.as.value_or(queue.name);
}

AnyQueueType planned_type(const AnyQueueType& ours, const QueueName& queue,
                          const DefinitionSet& target, const DefinitionWishes& wishes) {
    const auto live = target.find(queue_key(queue));
    const auto theirs = live != target.end() ? queue_type_of(live->second) : ours;
    return adopts_live_type(ours, theirs, wishes) ? theirs : ours;
}

void look_at_existing(TransferPlan& plan, TransferTarget& target) {
    std::vector<QueueName> names;
    for (const auto& queue : plan.queues) {
        if (!queue.to_declare) {
            names.push_back(queue.move.to);
        }
    }
    const auto found = target.look_at_queues(names);
    auto next = found.begin();
    for (auto& queue : plan.queues) {
        if (!queue.to_declare) {
            queue.there = *next++;
        }
    }
}

// Whether the restore would have looked at the record, had it been able to interpret it.
bool is_concerned(const SkippedRecord& record, const std::vector<QueueName>& queues,
                  const std::set<std::string>& vhosts, const DefinitionWishes& wishes) {
    if (!record.queue.empty()) {
        return std::ranges::binary_search(queues, QueueName{record.vhost, record.queue});
    }
    const bool in_scope = record.vhost.empty() || vhosts.contains(record.vhost);
    switch (record.category) {
        case Category::vhosts:
            return wishes.everything || vhosts.contains(record.name);
        case Category::users:
            return wishes.users;
        case Category::permissions:
        case Category::topic_permissions:
            return wishes.permissions && in_scope;
        case Category::parameters:
        case Category::global_parameters:
            return wishes.parameters && in_scope;
        default:
            return in_scope;
    }
}

void plan_delayed(TransferPlan& plan, Snapshot& backup, const std::string& rabbitmq_version,
                  const std::set<std::string>& vhosts, const TransferRequest& request) {
    const bool all = request.delayed || request.delayed_only || request.selection.all ||
                     request.definitions.everything;
    for (auto& delayed : plan.delayed) {
        auto& vhost = delayed.exchange.from.vhost;
        if (request.to_vhost) {
            vhost = *vhosts.begin();
        }
        delayed.wanted = all || std::ranges::contains(plan.whole_vhosts, vhost);
    }
    count_in_metadata(plan.delayed, backup, rabbitmq_version);
}

void plan_plugin_state(TransferPlan& plan, Snapshot& backup, const DefinitionSet& ours,
                       const DefinitionSet& theirs, const std::set<std::string>& vhosts,
                       const TransferRequest& request) {
    plan.rings = plan_hash_rings(plan.difference, backup, ours,
                                 request.to_vhost ? std::optional(*vhosts.begin()) : std::nullopt);
    std::set<std::string> whole;
    for (const auto& vhost : vhosts) {
        if (request.selection.all || request.definitions.everything ||
            std::ranges::contains(plan.whole_vhosts, vhost)) {
            const auto to = request.to_vhost.value_or(vhost);
            whole.insert(to);
            plan.mqtt_vhosts[vhost] = to;
        }
    }
    for (const auto& queue : plan.queues) {
        if (queue.move.from.name.starts_with("mqtt-subscription-")) {
            plan.mqtt_vhosts[queue.move.from.vhost] = queue.move.to.vhost;
        }
    }
    plan.state_left_behind =
        find_state_left_behind(plan.difference, ours, theirs, request.definitions, whole);
    // A successor is meant to run them.
    if (!request.definitions.replaces_broker) {
        plan.starting_links = find_starting_links(plan.difference, theirs);
    }
}

// Why the target's queue cannot get the messages. With a single queue, that ends the restore.
std::optional<Error> find_conflict(const QueueMove& move, const QueueDefinitions& ours,
                                   const DefinitionSet& theirs,
                                   const DefinitionWishes& wishes) try {
    require_same_types({move}, ours, theirs, wishes);
    if (wishes.messages_only && !theirs.contains(queue_key(move.to))) {
        return Error(ErrorCode::failed,
                     describe(move.to) + " does not exist, and --messages-only declares nothing",
                     "Declare the queue, or omit --messages-only.");
    }
    return std::nullopt;
} catch (const Error& error) {
    return Error(ErrorCode::failed, error.what(), type_conflict_hint);
}

void report_left_out(TransferPlan& plan) {
    for (const auto& [queue, reason] : plan.left_out) {
        plan.impossible.try_emplace(queue, ErrorCode::failed,
                                    describe(queue) + " is skipped: " + reason,
                                    "`messages` prints its messages, and `import` delivers them to "
                                    "another queue.");
    }
}

Error surplus_shard(const QueueName& shard) {
    return {ErrorCode::failed,
            describe(shard) +
                " is restored without its binding, and consumers of its exchange do "
                "not reach it: the target has fewer nodes than the backup",
            "Consume it by its own name, and delete it afterwards."};
}

std::vector<Refusal> declare_with_progress(const std::vector<erlang::Term>& declarations,
                                           TransferTarget& target, TransferListener& listener) {
    constexpr std::size_t step = 100;
    const auto total = declarations.size();
    std::vector<Refusal> refusals;
    for (std::size_t done = 0; done < total; done += step) {
        if (total > step) {
            listener.declaring({WorkDone::Unit::definitions, done, total});
        }
        const auto next = std::span(declarations).subspan(done, std::min(step, total - done));
        for (auto& [number, reason] : target.declare({next.begin(), next.end()})) {
            refusals.push_back({done + number, std::move(reason)});
        }
    }
    return refusals;
}

}  // namespace

TransferPlan plan_transfer(Snapshot& backup, const std::string& rabbitmq_version,
                           TransferTarget& target, const TransferRequest& request) {
    TransferPlan plan;
    const auto selected = select_for_plan(plan, backup, request);
    auto vhosts = find_whole_vhosts(plan, backup, request);
    plan.scope = request.to_vhost && !vhosts.empty() ? std::set{*request.to_vhost} : vhosts;
    auto wishes = request.definitions;
    if (!wishes.everything) {
        wishes.whole_vhosts = plan.scope;
    }
    for (const auto& queue : selected) {
        vhosts.insert(queue.vhost);
    }
    for (const auto& exchange : wishes.exchanges) {
        vhosts.insert(exchange.vhost);
    }
    check_names(selected, vhosts, request);

    const bool others =
        wishes.users || wishes.permissions || wishes.parameters || !plan.scope.empty();
    const auto all = request.merged_definitions
                         ? request.merged_definitions
                         : std::make_shared<const DefinitionSet>(read_definitions(
                               backup, rabbitmq_version, {vhosts, others, request.to_vhost}));
    const auto our_queues = match_policies(*all);
    std::vector<QueueMove> candidates;
    for (const auto& name : selected) {
        const QueueName moved{request.to_vhost.value_or(name.vhost), name.name};
        if (our_queues.contains(moved)) {
            candidates.push_back({moved, {moved.vhost, target_name(name, request)}});
        }
    }
    DefinitionScope live_scope{request.to_vhost ? std::set{*request.to_vhost} : vhosts, others};
    for (const auto& [key, reversal] : wishes.reversals) {
        live_scope.vhosts.insert(key.category == Category::vhosts ? key.name : key.vhost);
        live_scope.others = true;
    }
    const auto theirs = target.read_definitions(live_scope, *all, candidates);

    const auto rules = target.definition_rules();
    const bool derives_shards = rules.policy_keys.contains(sharding_key) && !request.as;
    const auto shards = derives_shards ? plan_shards(*all, target.identity().members) : ShardPlan();
    const bool has_shards = !shards.successors.empty() || !shards.surplus.empty();
    plan.definitions =
        has_shards ? std::make_shared<const DefinitionSet>(without_shards(*all, shards)) : all;
    const auto& ours = *plan.definitions;

    // By their names in `ours`, and in the target.
    std::vector<QueueMove> moves;
    QueueDefinitions to_declare;
    for (const auto& name : selected) {
        const QueueName moved{request.to_vhost.value_or(name.vhost), name.name};
        if (!our_queues.contains(moved)) {
            plan.impossible.try_emplace(
                name, ErrorCode::failed,
                describe(name) + " is not restored: its definition cannot be interpreted",
                "`messages` prints its messages, and `restore --target-dir` restores it with its "
                "node.");
            continue;
        }
        if (request.except.contains(name)) {
            continue;
        }
        const auto& queue = our_queues.at(moved);
        const auto successor = shards.successors.find(moved);
        const bool is_shard = successor != shards.successors.end();
        const QueueName to{moved.vhost, is_shard ? successor->second : target_name(name, request)};
        const auto type = planned_type(queue.type, to, theirs, wishes).supported();
        if (!type) {
            plan.left_out.push_back(
                {name, "queues of type " + queue.type.name() + " are not supported"});
            continue;
        }
        const auto conflict = selected.size() > 1
                                  ? find_conflict({moved, to}, our_queues, theirs, wishes)
                                  : std::nullopt;
        if (conflict) {
            plan.impossible.emplace(name, *conflict);
            continue;
        }
        const bool missing = !theirs.contains(queue_key(to));
        plan.queues.push_back({{name, to}, *type, missing, may_be_quorum(queue, wishes)});
        if (is_shard) {
            wishes.sharded_exchanges.insert({moved.vhost, Shard::of(name.name).value().exchange});
            continue;
        }
        if (shards.surplus.contains(moved)) {
            plan.losses.push_back(surplus_shard(to));
        }
        moves.push_back({moved, to});
        if (missing) {
            to_declare.emplace(moved, queue);
        }
    }
    report_left_out(plan);

    plan.difference = compare_definitions(ours, theirs, moves, rules, wishes);
    if (!wishes.allow_eviction) {
        withhold_evicting_policies(plan.difference, theirs, target);
    }
    for (const auto& record :
         request.merged_definitions ? request.merged_skipped : backup.skipped()) {
        if (is_concerned(record, selected, vhosts, wishes)) {
            plan.difference.findings.push_back(
                {DefinitionFinding::State::withheld, std::string(singular_of(record.category)),
                 replace_invalid_utf8(record.vhost), replace_invalid_utf8(record.name),
                 "it cannot be interpreted: " + replace_invalid_utf8(record.reason)});
        }
    }
    plan.delayed = find_delaying_exchanges(plan.difference, ours, theirs, rules);
    plan_delayed(plan, backup, rabbitmq_version, vhosts, request);
    plan_plugin_state(plan, backup, ours, theirs, vhosts, request);
    look_at_existing(plan, target);
    plan.changes =
        find_version_changes(to_declare, rabbitmq_version, target.identity().rabbitmq_version);
    if (!plan.difference.converted.empty()) {
        plan.changes.push_back({quorum_client_caveats, plan.difference.converted});
    }
    plan_limits(plan, ours, theirs, target);
    if (request.delayed_only) {
        plan.queues.clear();
        plan.impossible.clear();
        plan.losses.clear();
    }
    return plan;
}

Failures declare_missing(TransferPlan& plan, TransferTarget& target, Journal* journal,
                         DeclarationStage stage, TransferListener& listener) {
    for (const auto& queue : plan.queues) {
        if (journal != nullptr && queue.to_declare && journal->find(queue.move.to).sent > 0) {
            journal->forget(queue.move.to);
        }
    }
    for (const auto& delayed : plan.delayed) {
        const auto& to = delayed.exchange.to;
        if (journal != nullptr && delayed.to_declare &&
            journal->find(to, Destination::exchange).sent > 0) {
            journal->forget(to, Destination::exchange);
        }
    }
    auto& findings = plan.difference.findings;
    std::vector<const MissingDefinition*> missing;
    std::vector<erlang::Term> declarations;
    for (const auto& definition : plan.difference.missing) {
        if (is_link(definition.key) == (stage == DeclarationStage::links)) {
            missing.push_back(&definition);
            declarations.push_back(definition.declaration);
        }
    }
    Failures failures;
    for (const auto& [number, refusal] : declare_with_progress(declarations, target, listener)) {
        const auto reason = without_credentials(missing[number]->key, refusal);
        auto& finding = findings[missing[number]->finding];
        finding.state = DefinitionFinding::State::refused;
        finding.detail = reason;
        if (missing[number]->may_exist && reason.contains("ACCESS_REFUSED")) {
            plan.refusal_warnings.push_back("this user may not declare binding " + finding.name +
                                            " in vhost " + finding.vhost +
                                            ": check that it exists");
            continue;
        }
        if (is_non_durable(*plan.definitions, missing[number]->key)) {
            plan.refusal_warnings.push_back(
                describe(missing[number]->key) + " is not restored: " + reason +
                ". The exchange is not durable, so its clients normally declare and bind it");
            continue;
        }
        const bool is_in_vhost = !missing[number]->key.vhost.empty();
        failures.emplace_back(ErrorCode::failed,
                              finding.kind + " " + finding.name +
                                  (is_in_vhost ? " in vhost " + finding.vhost : "") +
                                  " was refused by " + target.identity().node + ": " + reason,
                              "Declare it manually and restore again.");
        // A copy without its shielding policy would feed other queues.
        std::erase_if(plan.queues, [&](const PlannedQueue& queue) {
            const auto& to = queue.move.to;
            return to.vhost == finding.vhost &&
                   ((finding.kind == "queue" && finding.name == to.name) ||
                    (finding.kind == "policy" && finding.name == shielding_policy_name(to)));
        });
        for (auto& delayed : plan.delayed) {
            if (finding.kind == "exchange" &&
                delayed.exchange.to == QueueName{finding.vhost, finding.name}) {
                delayed.obstacle = "their exchange was refused";
            }
        }
    }
    return failures;
}

void throw_if_incomplete(const Failures& failures, std::size_t complete) {
    if (failures.empty()) {
        return;
    }
    constexpr std::size_t named = 3;
    std::string message;
    for (std::size_t n = 0; n < std::min(named, failures.size()); ++n) {
        message += (n == 0 ? "" : "; ") + std::string(failures[n].what());
    }
    if (failures.size() > named) {
        message += "; and " + std::to_string(failures.size() - named) + " more";
    }
    std::string hints;
    std::set<std::string> given;
    for (const auto& failure : failures) {
        if (!failure.hint().empty() && given.size() < named &&
            given.insert(failure.hint()).second) {
            hints += (hints.empty() ? "" : " ") + failure.hint();
        }
    }
    const bool damaged = std::ranges::contains(failures, ErrorCode::damaged, &Error::code);
    throw Error(damaged ? ErrorCode::damaged : ErrorCode::failed, message,
                hints + (complete == 0 ? ""
                                       : " Of the selected queues, " +
                                             plural(complete, "is", "are") + " complete."),
                failures.front().cause());
}

}  // namespace hot_backup
