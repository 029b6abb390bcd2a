#include "sidecar/definitions/policy_matching.hpp"

#include <algorithm>
#include <functional>
#include <utility>

namespace hot_backup {
namespace {

// RabbitMQ's PCRE accepts some expressions that PCRE2 rejects.
Pattern policy_pattern(const Json& policy) {
    try {
        return {text_of(policy, "pattern"), {}};
    } catch (const Error& error) {
        throw UnknownShape(std::string("its pattern is not supported: ") + error.what());
    }
}

}  // namespace

PolicyMatcher::PolicyMatcher(const Definition& policy)
    : apply_to_(text_of(policy.text, "apply-to")), pattern_(policy_pattern(policy.text)) {
    const auto defined = part_of(policy.text, "definition");
    concerns_exchanges_ =
        std::any_of(defined.items().begin(), defined.items().end(), [](const auto& item) {
            return item.key() == "alternate-exchange" || item.key() == "shards-per-node" ||
                   item.key().starts_with("federation");
        });
}

bool PolicyMatcher::applies_to_queue(const std::string& name, const AnyQueueType& type) const {
    const bool kind = apply_to_ == "all" || apply_to_ == "queues" ||
                      apply_to_ == type.name() + "_queues" || apply_to_ == type.name() + "s";
    return kind && matches(name);
}

bool PolicyMatcher::applies_to_exchange(const std::string& name) const {
    return concerns_exchanges_ && (apply_to_ == "all" || apply_to_ == "exchanges") && matches(name);
}

// A pattern that exceeds the match limit matches nothing, as in RabbitMQ.
bool PolicyMatcher::matches(const std::string& name) const {
    try {
        return pattern_.matches(name);
    } catch (const Error&) {
        return false;
    }
}

std::int64_t policy_priority(const Definition& policy) {
    // An operator policy is a parameter, which nests its fields in "value".
    const auto& fields = policy.text.contains("value") ? policy.text.at("value") : policy.text;
    const auto priority = fields.value("priority", Json());
    return priority.is_number() ? priority.get<std::int64_t>() : 0;
}

Json QueueDefinition::policy() const {
    return policies.empty() ? Json::object() : part_of(policies.front()->text, "definition");
}

bool QueueDefinition::is_mirrored() const {
    return type == QueueType::classic && policy().contains("ha-mode");
}

QueueDefinitions match_policies(const DefinitionSet& set) {
    std::map<std::string, std::vector<std::pair<const Definition*, PolicyMatcher>>> by_vhost;
    for (const auto& [key, policy] : in_category(set, Category::policies)) {
        try {
            by_vhost[key.vhost].emplace_back(&policy, PolicyMatcher(policy));
        } catch (const UnknownShape&) {
            continue;
        }
    }
    QueueDefinitions queues;
    for (const auto& [key, definition] : in_category(set, Category::queues)) {
        QueueDefinition queue{definition.text, queue_type_of(definition)};
        for (const auto& [policy, matcher] : by_vhost[key.vhost]) {
            if (matcher.applies_to_queue(key.name, queue.type)) {
                queue.policies.push_back(policy);
            }
        }
        std::ranges::stable_sort(queue.policies, std::ranges::greater(),
                                 [](const Definition* policy) { return policy_priority(*policy); });
        queues.emplace(key.resource(), std::move(queue));
    }
    return queues;
}

}  // namespace hot_backup
