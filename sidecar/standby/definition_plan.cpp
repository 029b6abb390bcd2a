#include "sidecar/standby/definition_plan.hpp"

#include "sidecar/definitions/definition_comparison.hpp"
#include "sidecar/definitions/policy_matching.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace hot_backup {
namespace {

// Policies come before the queues that they apply to, and limits after those that they could
// refuse. A shovel declares its queues if they are missing, so it comes last. From 4.3.2,
// RabbitMQ rejects a topic permission for an exchange that does not exist.
int declaration_stage(const DefinitionKey& key) {
    if (key.is_policy()) {
        return static_cast<int>(Category::policies);
    }
    if (key.category == Category::topic_permissions) {
        return static_cast<int>(Category::bindings);
    }
    return static_cast<int>(key.category == Category::parameters ? Category::other : key.category);
}

// Undetermined if the vhost names none.
AnyQueueType default_queue_type_of(const Definition& vhost) {
    return AnyQueueType::from_name(text_of(part_of(vhost.text, "metadata"), "default_queue_type"));
}

class DefinitionPlanner {
public:
    DefinitionPlanner(const BrokerMetadata& backup, const BrokerMetadata& standby,
                      const StandbyRules& rules, const StandbyWishes& wishes)
        : backup_(backup),
          standby_(standby),
          rules_(rules),
          wishes_(wishes),
          plan_{{}, {}, want_definitions(backup, standby, rules, wishes)} {}

    DefinitionPlan run() {
        for (const auto& [key, ours] : plan_.wanted.definitions) {
            if (const auto found = standby_.definitions.find(key);
                found != standby_.definitions.end()) {
                compare(key, ours, found->second);
            } else if (standby_.may_have_skipped(key)) {
                plan_.wanted.problems.push_back(describe(key) +
                                                " cannot be interpreted on the standby");
            } else {
                plan_.changes.push_back({Action::add, key, {}, ours.declaration});
            }
        }
        for (const auto& [key, theirs] : standby_.definitions) {
            if (!plan_.wanted.definitions.contains(key) && !stays(key, theirs)) {
                plan_.changes.push_back({Action::remove, key, theirs.declaration});
            }
        }
        lift_queue_limits();
        sort_changes();
        compare_rings();
        return std::move(plan_);
    }

private:
    using Action = PlannedChange::Action;

    void compare(const DefinitionKey& key, const Definition& ours, const Definition& theirs) {
        if (key.category == Category::vhosts) {
            compare_vhost(key, ours, theirs);
            return;
        }
        if (are_equivalent(key.category, ours, theirs)) {
            return;
        }
        PlannedChange change{Action::change, key, {}, ours.declaration};
        if (key.category == Category::queues || key.category == Category::exchanges) {
            change.removal = theirs.declaration;
        } else if (key.category == Category::users && has_other_limits(ours, theirs)) {
            change.removal = erlang::tuple({erlang::atom("user_limits"), erlang::binary(key.name)});
        }
        plan_.changes.push_back(std::move(change));
    }

    // A user's declaration sets limits, and clears none.
    static bool has_other_limits(const Definition& ours, const Definition& theirs) {
        const auto limits = part_of(theirs.text, "limits");
        return !limits.empty() && limits != part_of(ours.text, "limits");
    }

    // Where the backup names no default queue type, the standby has its node's.
    void compare_vhost(const DefinitionKey& key, const Definition& ours, const Definition& theirs) {
        const auto type = default_queue_type_of(ours);
        const auto their_type = default_queue_type_of(theirs);
        const bool keeps_type = type.name().empty() || type == their_type;
        if (keeps_type && are_equivalent(key.category, ours, theirs)) {
            return;
        }
        auto metadata = *ours.declaration.element(2)->as<erlang::Map>();
        std::erase_if(metadata.pairs, [&](const std::pair<erlang::Term, erlang::Term>& pair) {
            return keeps_type && pair.first.is_atom("default_queue_type");
        });
        plan_.changes.push_back({Action::change,
                                 key,
                                 {},
                                 erlang::tuple({erlang::atom("vhost_metadata"),
                                                erlang::binary(key.name), std::move(metadata)})});
    }

    // Of a definition of the standby that is not wanted.
    bool stays(const DefinitionKey& key, const Definition& theirs) const {
        if (belongs_to_standby(key, rules_, wishes_.own) || rules_.configured.contains(key) ||
            backup_.may_have_skipped(key)) {
            return true;
        }
        switch (key.category) {
            case Category::vhosts:
                return wishes_.own.vhosts.contains(key.name);
            case Category::permissions:
            case Category::topic_permissions:
                return belongs_to_standby({Category::users, {}, key.qualifier}, rules_,
                                          wishes_.own);
            case Category::bindings:
                return backup_.may_have_skipped(binding_source(theirs.declaration)) ||
                       backup_.may_have_skipped(binding_destination(theirs.declaration));
            default:
                return false;
        }
    }

    // A vhost keeps its queues when `max-queues` is lowered, so a backup can exceed its own limit.
    void lift_queue_limits() {
        std::map<std::string, std::int64_t> queues;  // of the vhosts that get some
        for (const auto& change : plan_.changes) {
            if (change.key.category == Category::queues && change.declaration) {
                queues[change.key.vhost] = 0;
            }
        }
        for (const auto& [key, definition] : plan_.wanted.definitions) {
            if (key.category == Category::queues && queues.contains(key.vhost)) {
                ++queues[key.vhost];
            }
        }
        for (const auto& [key, ours] : plan_.wanted.definitions) {
            const auto theirs = key.is_parameter("vhost-limits") && queues.contains(key.vhost)
                                    ? standby_.definitions.find(key)
                                    : standby_.definitions.end();
            if (theirs == standby_.definitions.end()) {
                continue;
            }
            const auto most = part_of(theirs->second.text, "value").value("max-queues", Json());
            if (!most.is_number() || most < 0 || most >= queues[key.vhost]) {
                continue;
            }
            const auto planned = std::ranges::find(plan_.changes, key, &PlannedChange::key);
            if (planned != plan_.changes.end()) {
                planned->removal = theirs->second.declaration;
            } else {
                plan_.changes.push_back(
                    {Action::lift, key, theirs->second.declaration, ours.declaration});
            }
        }
    }

    // The lower, the earlier. A strong policy is declared first and removed last, so that a weak
    // one never applies in between: its length limit would drop messages. Of several bindings to
    // one destination of a hash ring, the first gives it its weight.
    std::int64_t precedence(const PlannedChange& change) const {
        const auto& key = change.key;
        if (key.is_policy()) {
            const auto& all = change.declaration ? plan_.wanted.definitions : standby_.definitions;
            return ~policy_priority(all.at(key));
        }
        if (key.category != Category::bindings || !change.declaration) {
            return 0;
        }
        const auto ring = backup_.rings.find({key.vhost, binding_source(*change.declaration).name});
        if (ring == backup_.rings.end()) {
            return 0;
        }
        const auto destination = binding_destination(*change.declaration);
        const auto member = std::ranges::find_if(ring->second, [&](const RingMember& candidate) {
            return candidate.name == destination.name &&
                   candidate.kind == singular_of(destination.category) &&
                   *change.declaration->element(5) ==
                       erlang::binary(std::to_string(candidate.weight));
        });
        return member - ring->second.begin();
    }

    void sort_changes() {
        std::vector<std::tuple<int, std::int64_t, std::size_t>> order;
        for (const auto& change : plan_.changes) {
            order.emplace_back(declaration_stage(change.key), precedence(change), order.size());
        }
        std::ranges::sort(order);
        std::vector<PlannedChange> sorted;
        for (const auto& place : order) {
            sorted.push_back(std::move(plan_.changes[std::get<2>(place)]));
        }
        plan_.changes = std::move(sorted);
    }

    void compare_rings() {
        for (const auto& [exchange, ring] : backup_.rings) {
            const auto key = exchange_key(exchange);
            const auto theirs = standby_.rings.find(exchange);
            if (!plan_.wanted.definitions.contains(key) || theirs == standby_.rings.end() ||
                theirs->second == ring) {
                continue;
            }
            if (std::ranges::is_permutation(ring, theirs->second)) {
                plan_.rings.push_back({exchange, ring, true});
            } else {
                plan_.wanted.notices.push_back(
                    describe(key) +
                    ": its hash ring has different members or weights than on the primary, where "
                    "it "
                    "may include transient queues, so keys may hash to different queues");
            }
        }
    }

    const BrokerMetadata& backup_;
    const BrokerMetadata& standby_;
    const StandbyRules& rules_;
    const StandbyWishes& wishes_;
    DefinitionPlan plan_;
};

}  // namespace

DefinitionPlan plan_definitions(const BrokerMetadata& backup, const BrokerMetadata& standby,
                                const StandbyRules& rules, const StandbyWishes& wishes) {
    return DefinitionPlanner(backup, standby, rules, wishes).run();
}

std::vector<DefinitionKey> find_occupants(const BrokerMetadata& broker, const StandbyRules& rules) {
    std::vector<DefinitionKey> keys;
    for (const auto& [key, definition] : broker.definitions) {
        keys.push_back(key);
    }
    for (const auto& record : broker.skipped) {
        keys.push_back({record.category, record.vhost, record.name});
    }
    std::vector<DefinitionKey> occupants;
    for (const auto category : {Category::queues, Category::exchanges, Category::bindings,
                                Category::policies, Category::parameters}) {
        for (const auto& key : keys) {
            if (key.category == category && !key.is_parameter("vhost-limits") &&
                !rules.configured.contains(key)) {
                occupants.push_back(key);
            }
        }
    }
    return occupants;
}

}  // namespace hot_backup
