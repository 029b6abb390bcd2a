#include "sidecar/transfer/restore/eviction.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/transfer/definitions/lifetimes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

template <class Limit>
bool is_tightened(const std::optional<Limit>& before, const std::optional<Limit>& after) {
    return after && (!before || *after < *before);
}

// The new limit by which the queue would lose messages, or empty.
std::string harmful_new_limit(const QueueSettings& before, const QueueSettings& after,
                              Occupancy queue) {
    if (is_tightened(before.limits.message_ttl, after.limits.message_ttl)) {
        return "message-ttl of " + std::to_string(*after.limits.message_ttl) + " ms";
    }
    if (is_tightened(before.expires, after.expires) && queue.consumers == 0) {
        return "queue expiry of " + std::to_string(after.expires->count()) + " ms";
    }
    if (is_tightened(before.max_age, after.max_age)) {
        return "max-age of " + std::to_string(after.max_age->count()) + " s";
    }
    queue.limits = after.limits;
    return exceeded_limit(queue, {});
}

DefinitionSet policies_among(const DefinitionSet& definitions) {
    DefinitionSet policies;
    for (const auto& [key, definition] : definitions) {
        if (key.is_policy()) {
            policies.emplace(key, definition);
        }
    }
    return policies;
}

bool reverses_policy(const MissingDefinition& missing) {
    return missing.is_reversal && missing.key.is_policy();
}

// An operator policy or a reversal also affects queues that the restore does not select.
std::vector<Eviction> find_policy_evictions(const DefinitionSet& live, const QueuePolicies& before,
                                            const QueuePolicies& after, const std::string& cause,
                                            TransferTarget& target) {
    std::vector<QueueName> names;
    std::vector<std::pair<QueueSettings, QueueSettings>> changes;
    for (const auto& [key, queue] : in_category(live, Category::queues)) {
        const auto from = before.settings_of(key.resource(), queue);
        const auto to = after.settings_of(key.resource(), queue);
        if (from.limits != to.limits || from.expires != to.expires || from.max_age != to.max_age) {
            names.push_back(key.resource());
            changes.emplace_back(from, to);
        }
    }
    std::vector<Eviction> evictions;
    const auto found = target.look_at_queues(names);
    for (std::size_t n = 0; n < names.size(); ++n) {
        const auto queue = found[n].value_or(Occupancy{});
        const auto limit = harmful_new_limit(changes[n].first, changes[n].second, queue);
        if (queue.messages > 0 && !limit.empty()) {
            evictions.push_back({names[n], queue.messages, 0,
                                 "has " + plural(queue.messages, "message", "messages") + ", and " +
                                     cause + " sets a " + limit});
        }
    }
    return evictions;
}

// The broker knows best which policies apply now.
void adopt_reported_limits(DropLimits& limits, const DropLimits& reported) {
    limits.max_length = reported.max_length;
    limits.message_ttl = reported.message_ttl;
    limits.max_length_bytes = reported.max_length_bytes;
}

// The queues, and the exchanges that route somewhere, after the declarations.
std::set<DefinitionKey> find_receivers(const DefinitionSet& live,
                                       const DefinitionDifference& difference) {
    std::set<DefinitionKey> receivers;
    const auto add = [&](const DefinitionKey& key, const Json& text) {
        if (key.category == Category::bindings) {
            receivers.insert(exchange_key({key.vhost, text_of(text, "source")}));
        } else if (key.category == Category::queues ||
                   (key.category == Category::exchanges &&
                    part_of(text, "arguments").contains("alternate-exchange"))) {
            receivers.insert(key);
        }
    };
    for (const auto& [key, definition] : live) {
        add(key, definition.text);
    }
    for (const auto& missing : difference.missing) {
        add(missing.key, missing.text);
    }
    return receivers;
}

// Dead letters without a receiver are lost. AMQP shows that only for an exchange that is new.
void check_dead_letter_targets(TransferPlan& plan, const DefinitionSet& live, bool over_amqp) {
    const auto receivers = find_receivers(live, plan.difference);
    for (auto& queue : plan.queues) {
        const auto& next = queue.settings.dead_letter_target;
        if (next && !next->name.empty() && !receivers.contains(*next) &&
            (!over_amqp ||
             std::ranges::contains(plan.difference.missing, *next, &MissingDefinition::key))) {
            queue.settings.limits.dead_letters = false;
        }
    }
}

// The queue's length limits, whether it drops old messages or rejects new ones.
DropLimits length_limits(const QueueSettings& settings) {
    const auto& rejecting = settings.rejecting_limits;
    return rejecting.max_length || rejecting.max_length_bytes ? rejecting : settings.limits;
}

bool may_overflow(const PlannedQueue& queue, std::optional<std::uint64_t> most) {
    const auto limits = length_limits(queue.settings);
    const auto live = queue.there ? queue.there->messages : 0;
    // An empty stream is filled whatever its size, so that is not worth a second reading.
    return (limits.max_length_bytes && (live > 0 || queue.type != QueueType::stream)) ||
           (limits.max_length && (!most || live + *most > *limits.max_length));
}

// An unreadable queue must not stop the others. Its delivery reports the error.
QueueLoad pending_load(const PendingMessages& messages) {
    try {
        return messages.measure ? messages.measure() : QueueLoad{messages.most.value_or(0)};
    } catch (const Error& error) {
        if (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged) {
            throw;
        }
        return {};
    }
}

}  // namespace

void withhold_evicting_policies(DefinitionDifference& difference, const DefinitionSet& live,
                                TransferTarget& target) {
    auto policies = policies_among(live);
    for (const auto& missing : difference.missing) {
        if (!reverses_policy(missing) && !missing.key.is_parameter("operator_policy")) {
            continue;
        }
        auto next = policies;
        next[missing.key].text = missing.text;
        const auto evictions = find_policy_evictions(
            live, QueuePolicies(policies), QueuePolicies(next), "restoring the policy", target);
        if (evictions.empty()) {
            policies = std::move(next);
            continue;
        }
        auto& finding = difference.findings[missing.finding];
        finding.state = DefinitionFinding::State::withheld;
        finding.detail = "queue " + evictions.front().queue.name + ' ' + evictions.front().reason;
        if (const auto others = evictions.size() - 1; others > 0) {
            finding.detail += "; likewise " + plural(others, "other queue", "other queues");
        }
        finding.detail += "; --allow-eviction accepts the loss";
        difference.irreversible.push_back(missing.finding);
    }
    std::erase_if(difference.missing, [&](const MissingDefinition& missing) {
        return difference.findings[missing.finding].state == DefinitionFinding::State::withheld;
    });
}

void plan_limits(TransferPlan& plan, const DefinitionSet& backup, const DefinitionSet& live,
                 TransferTarget& target) {
    // AMQP does not show policies, so the backup's are the best guess for an existing queue.
    const bool over_amqp = target.plugin() == nullptr;
    const QueuePolicies before(over_amqp ? backup : live);
    auto unchanged = policies_among(live);
    for (const auto& missing : plan.difference.missing) {
        unchanged.erase(missing.key);
    }
    QueuePolicies after(unchanged);
    DefinitionSet declared;
    for (const auto& missing : plan.difference.missing) {
        after.add(missing.key, missing.text);
        if (missing.key.category == Category::queues) {
            declared[missing.key].text = missing.text;
        }
    }
    for (auto& queue : plan.queues) {
        const auto& name = queue.move.to;
        const auto& known = queue.to_declare ? declared : live;
        if (!known.contains(queue_key(name))) {
            continue;  // a shard, which its plugin will declare
        }
        auto definition = known.at(queue_key(name));
        // The original's arguments say nothing about a different queue with another name.
        if (definition.verdict && !definition.verdict->same && name.name != queue.move.from.name) {
            definition.text.erase("arguments");
        }
        const auto current = before.settings_of(name, definition);
        queue.limits_assumed = over_amqp && !queue.to_declare;
        queue.settings = queue.limits_assumed ? current : after.settings_of(name, definition);
        auto& limits = queue.settings.limits;
        const auto router =
            exchange_type_in(backup, {name.vhost, queue.settings.dead_letter_exchange});
        queue.needs_routing_keys = over_amqp && limits.dead_letters &&
                                   !queue.settings.dead_letter_key && router != "fanout" &&
                                   router != "headers";
        if (queue.there && !over_amqp && limits == current.limits) {
            adopt_reported_limits(limits, queue.there->limits);
        } else if (queue.there && over_amqp && limits.max_length < queue.there->messages) {
            limits.max_length.reset();
        }
    }
    check_dead_letter_targets(plan, live, over_amqp);
    if (!over_amqp) {
        const auto* cause = std::ranges::any_of(plan.difference.missing, reverses_policy)
                                ? "a restored policy"
                                : "an operator policy of the backup";
        plan.policy_evictions = find_policy_evictions(live, before, after, cause, target);
    }
}

std::vector<Eviction> assess_plan(
    TransferPlan& plan, const std::function<PendingMessages(const PlannedQueue&)>& pending,
    bool keeps_deadlines) {
    auto evictions = plan.policy_evictions;
    std::vector<RestoredQueue> restored;
    for (const auto& queue : plan.queues) {
        const auto messages = pending(queue);
        restored.push_back({queue.move.to, queue.settings, messages.most != 0U});
        if (messages.most != 0U && may_overflow(queue, messages.most)) {
            if (auto eviction = predict_eviction(queue, pending_load(messages))) {
                evictions.push_back(std::move(*eviction));
            }
        }
    }
    plan.lifetimes = find_lifetimes(restored, keeps_deadlines);
    return evictions;
}

std::optional<Eviction> predict_eviction(const PlannedQueue& queue, const QueueLoad& load) {
    if (load.messages == 0) {
        return std::nullopt;
    }
    auto live = queue.there.value_or(Occupancy{});
    live.limits = length_limits(queue.settings);
    // AMQP reports no sizes, and the plugin none for a stream that has no size limit yet.
    if (live.bytes == 0 && (queue.limits_assumed || live.is_stream)) {
        live.bytes = live.messages * (load.bytes / load.messages);
    }
    const auto limit = exceeded_limit(live, load);
    if (limit.empty()) {
        return std::nullopt;
    }
    return Eviction{queue.move.to, live.messages, load.messages,
                    "has " + plural(live.messages, "message", "messages") + ", and " +
                        std::to_string(load.messages) + " more would exceed its " + limit +
                        (queue.limits_assumed ? " (inferred: AMQP does not show limits)" : ""),
                    live.limits != queue.settings.limits};
}

Error queue_too_small(const Eviction& eviction) {
    return {
        ErrorCode::failed, describe(eviction.queue) + " gets nothing: it " + eviction.reason,
        "Restore it under another name with --as. Or raise the limit or let consumers drain the "
        "queue, and run the command again. --allow-eviction accepts the loss.",
        ErrorCause::eviction};
}

void refuse_evictions(const std::vector<Eviction>& evictions) {
    if (evictions.empty()) {
        return;
    }
    const auto& first = evictions.front();
    const auto others = evictions.size() - 1;
    throw Error(
        ErrorCode::failed,
        "the restore would evict live messages: " + describe(first.queue) + " " + first.reason +
            (others == 0 ? "" : "; likewise " + plural(others, "other queue", "other queues")),
        "Nothing was changed. Create an operator policy of the same name with higher limits, or "
        "restore without --parameters and --everything. --allow-eviction accepts the loss.",
        ErrorCause::eviction);
}

}  // namespace hot_backup
