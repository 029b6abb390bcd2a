#include "sidecar/transfer/definitions/reversal_plan.hpp"

#include "sidecar/definitions/definition_comparison.hpp"
#include "sidecar/transfer/definitions/definition_lookup.hpp"
#include "sidecar/transfer/definitions/links.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool is_in_deleted_vhost(const DefinitionKey& key, const DefinitionSet& live) {
    return !key.vhost.empty() && !live.contains({Category::vhosts, {}, key.vhost});
}

// Users precede their permissions. A policy precedes those of lower priority, which would otherwise
// apply to its queues for a moment.
std::pair<Category, std::int64_t> reversal_rank(const DefinitionReversals::value_type* entry) {
    const auto& [key, reversal] = *entry;
    if (!key.is_policy() || !reversal.wanted) {
        return {key.category, 0};
    }
    const auto& text = reversal.wanted->text;
    const Definition policy{key.category == Category::policies ? text : part_of(text, "value"), {}};
    return {key.category, -policy_priority(policy)};
}

class ReversalPlanner {
public:
    ReversalPlanner(DefinitionDifference& difference, const DefinitionSet& live,
                    const DefinitionWishes& wishes)
        : difference_(difference), live_(live), wishes_(wishes) {
        for (const auto& missing : difference.missing) {
            declared_[missing.key].text = missing.text;
        }
    }

    void plan(const DefinitionKey& key, const DefinitionReversal& reversal) {
        if (!reversal.wanted) {
            name_if_it_stays_removed(key, reversal);
            return;
        }
        const auto& wanted = *reversal.wanted;
        const auto current = declared_.contains(key) ? std::optional(declared_.at(key))
                                                     : look_up_definition(live_, key, wanted);
        if (current && is_unchanged(key, wanted, *current)) {
            // The restore itself reports the containers that it needs.
            if (!is_container(key)) {
                report(key, DefinitionFinding::State::same, "");
            }
            return;
        }
        const auto reason = current ? reason_against_overwriting(key, reversal, *current)
                                    : reason_against_declaring(key, reversal);
        if (!reason.empty()) {
            difference_.irreversible.push_back(withhold(key, reason));
            irreversible_.insert(key);
        } else if (wishes_.hold_links && is_link(key)) {
            withhold(key, "held back; to start it, run the command again without --hold-links");
        } else {
            add_declaration(key, wanted, current.has_value());
        }
    }

private:
    std::size_t report(const DefinitionKey& key, DefinitionFinding::State state,
                       const std::string& detail) {
        difference_.findings.push_back(finding_for(key, state, detail));
        return difference_.findings.size() - 1;
    }

    std::size_t withhold(const DefinitionKey& key, const std::string& reason) {
        return report(key, DefinitionFinding::State::withheld, reason);
    }

    void name_if_it_stays_removed(const DefinitionKey& key, const DefinitionReversal& reversal) {
        if (reversal.was_removed && !look_up_definition(live_, key, reversal.replaces.at(0))) {
            difference_.stays_removed.push_back(
                withhold(key, "it was both added and removed in this period"));
        }
    }

    static std::string reason_against_overwriting(const DefinitionKey& key,
                                                  const DefinitionReversal& reversal,
                                                  const Definition& current) {
        const auto& wanted = *reversal.wanted;
        if (key.category == Category::queues || key.category == Category::exchanges) {
            return "it would have to be deleted first: " +
                   resource_difference(wanted.text, current.text);
        }
        const bool is_left_by_event = std::ranges::any_of(
            reversal.replaces, [&](const auto& left) { return is_unchanged(key, left, current); });
        if (!is_left_by_event) {
            return reversal.was_removed ? "it has been created again since, with other settings"
                                        : "it has been changed again since";
        }
        if (key.category == Category::vhosts && needs_unset_queue_type(wanted, current)) {
            return "it had no default queue type, and RabbitMQ cannot unset one";
        }
        return {};
    }

    static bool needs_unset_queue_type(const Definition& wanted, const Definition& current) {
        const auto* metadata = wanted.declaration.element(2)->as<erlang::Map>();
        return metadata->find("default_queue_type") == nullptr &&
               assumed_queue_type(wanted) != assumed_queue_type(current);
    }

    std::string reason_against_declaring(const DefinitionKey& key,
                                         const DefinitionReversal& reversal) const {
        for (const auto& owner : owners_of(key, *reversal.wanted)) {
            if (!live_.contains(owner) && !declared_.contains(owner)) {
                return std::string(singular_of(owner.category)) + ' ' + owner.name +
                       " no longer exists";
            }
            // The name may belong to someone else now.
            if (owner.category == Category::users && irreversible_.contains(owner)) {
                return "its user is not restored";
            }
        }
        const bool returns_with_vhost = !is_container(key) && is_in_deleted_vhost(key, live_);
        return reversal.was_removed || returns_with_vhost ? "" : "it has been removed since";
    }

    bool joins_hash_ring(const DefinitionKey& key, const Definition& wanted) const {
        return key.category == Category::bindings &&
               exchange_type_in(live_, {key.vhost, text_of(wanted.text, "source")}) ==
                   "x-consistent-hash";
    }

    void add_declaration(const DefinitionKey& key, const Definition& wanted, bool overwrites) {
        std::string detail;
        if (overwrites) {
            detail = "its earlier value replaces the present one";
        } else if (joins_hash_ring(key, wanted)) {
            detail = "the exchange may hash keys to other queues than before";
        }
        auto declaration = wanted.declaration;
        if (key.category == Category::vhosts) {
            declaration = erlang::tuple(
                {erlang::atom("vhost_metadata"), *declaration.element(1), *declaration.element(2)});
        }
        difference_.missing.push_back(
            {.finding = report(key, DefinitionFinding::State::missing, detail),
             .declaration = std::move(declaration),
             .key = key,
             .text = wanted.text,
             .is_reversal = true,
             .overwrites = overwrites});
        declared_[key].text = wanted.text;
    }

    DefinitionDifference& difference_;
    const DefinitionSet& live_;
    const DefinitionWishes& wishes_;
    DefinitionSet declared_;  // only their texts
    std::set<DefinitionKey> irreversible_;
};

}  // namespace

bool is_decided_by_reversal(const DefinitionKey& key, const DefinitionSet& live,
                            const DefinitionWishes& wishes) {
    const auto found = wishes.reversals.find(key);
    if (found == wishes.reversals.end() || is_container(key)) {
        return false;
    }
    // Other additions return with their deleted queue, exchange or vhost. A policy outlives its
    // queues, so if it is gone, someone has cleared it.
    const bool outlives_restored = key.is_policy() && !is_in_deleted_vhost(key, live);
    return found->second.wanted || found->second.was_removed || outlives_restored;
}

void plan_reversals(DefinitionDifference& difference, const DefinitionSet& live,
                    const DefinitionWishes& wishes) {
    if (wishes.reversals.empty()) {
        return;
    }
    std::vector<const DefinitionReversals::value_type*> ordered;
    ordered.reserve(wishes.reversals.size());
    for (const auto& entry : wishes.reversals) {
        ordered.push_back(&entry);
    }
    std::ranges::stable_sort(ordered, {}, reversal_rank);
    ReversalPlanner planner(difference, live, wishes);
    for (const auto* entry : ordered) {
        planner.plan(entry->first, entry->second);
    }
}

}  // namespace hot_backup
