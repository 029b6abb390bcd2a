#include "sidecar/standby/inert_rules.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/definitions/declaration.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

constexpr std::string_view stand_in_prefix = "hot_backup.standby.";
constexpr std::int64_t stand_in_demotion = 1'000'000'000'000;
// The primary drops such a message first, and the next backup removes it from the standby.
constexpr std::uint64_t long_ttl_ms = 600'000;
// The follower's share of the 20 returns that RabbitMQ 4 allows by default.
constexpr unsigned spare_default_returns = 5;

// The keys stay, because they decide to which queue types a policy applies.
const Json& inert_policy_values() {
    static const Json values{{"dead-letter-exchange", "hot_backup.held_back"},
                             {"dead-letter-strategy", "at-most-once"},
                             {"delivery-limit", 1'000'000},
                             {"expires", 315'360'000'000}};
    return values;
}

Json& policy_fields(Definition& policy) {
    return policy.text.contains("value") ? policy.text["value"] : policy.text;
}

Definition make_stand_in(Definition policy) {
    const auto name = std::string(stand_in_prefix) + text_of(policy.text, "name");
    const auto priority = std::max(policy_priority(policy), -stand_in_demotion) - stand_in_demotion;
    rename_policy(policy.declaration, name, priority);
    policy.text["name"] = name;
    policy_fields(policy)["priority"] = priority;
    auto& settings = policy_fields(policy)["definition"];
    for (const auto& [key, value] : inert_policy_values().items()) {
        // A negative delivery limit means that there is none.
        if (settings.contains(key) && !(settings[key].is_number() && settings[key] < 0)) {
            settings[key] = value;
            set_policy_key(policy.declaration, key,
                           value.is_string() ? erlang::binary(value.get<std::string>())
                                             : erlang::integer(value.get<std::uint64_t>()));
        }
    }
    return policy;
}

}  // namespace

StandbyQueue StandbyQueue::of(const QueueName& name, const Definition& queue,
                              const QueuePolicies& policies, const std::string& rabbitmq_version) {
    const auto arguments = part_of(queue.text, "arguments");
    const auto settings = policies.settings_of(name, queue);
    StandbyQueue result{.type = queue_type_of(queue),
                        .limits = settings.limits,
                        .has_dead_letter_argument = arguments.contains("x-dead-letter-exchange"),
                        .has_delivery_limit = settings.has_delivery_limit,
                        .expires = settings.expires.has_value()};
    // From RabbitMQ 4.0 on, every quorum queue has priorities.
    result.prioritized =
        result.type == QueueType::quorum
            ? RabbitmqVersion::of(rabbitmq_version) >= RabbitmqVersion{4, 0, 0}
            : result.type == QueueType::classic && arguments.contains("x-max-priority");
    result.can_delay_retries = result.type == QueueType::quorum &&
                               RabbitmqVersion::of(rabbitmq_version) >= RabbitmqVersion{4, 3, 0};
    if (settings.rejecting_limits.max_length || settings.rejecting_limits.max_length_bytes) {
        result.limits.max_length = settings.rejecting_limits.max_length;
        result.limits.max_length_bytes = settings.rejecting_limits.max_length_bytes;
    }
    return result;
}

bool StandbyQueue::can_drop_messages() const {
    return type != QueueType::stream &&
           (limits.message_ttl || limits.max_length || limits.max_length_bytes);
}

bool StandbyQueue::must_be_deferred(std::uint64_t messages) const {
    if (messages == 0 || !can_drop_messages()) {
        return false;
    }
    return messages > limits.max_length.value_or(UINT64_MAX) ||
           (has_dead_letter_argument && (limits.message_ttl || limits.max_length_bytes)) ||
           (limits.message_ttl && *limits.message_ttl < long_ttl_ms);
}

unsigned StandbyQueue::spare_returns() const {
    return has_delivery_limit && type == QueueType::quorum ? 0 : spare_default_returns;
}

DefinitionSet hold_policies_back(DefinitionSet& definitions) {
    std::set<std::pair<Category, std::string>> affected;
    for (auto& [key, definition] : definitions) {
        for (const auto& inert : inert_policy_values().items()) {
            if (key.is_policy() && policy_fields(definition)["definition"].contains(inert.key())) {
                affected.emplace(key.category, key.vhost);
            }
        }
    }
    DefinitionSet originals;
    for (const auto& [key, definition] : definitions) {
        if (key.is_policy() && affected.contains({key.category, key.vhost})) {
            originals.emplace(key, definition);
        }
    }
    for (const auto& [key, original] : originals) {
        definitions.erase(key);
        const auto stand_in = make_stand_in(original);
        definitions.emplace(key_of(key.category, stand_in.declaration), stand_in);
    }
    return originals;
}

bool is_stand_in(const DefinitionKey& key) {
    const std::string component = key.category == Category::policies ? "" : key.qualifier + ' ';
    return key.is_policy() && key.name.starts_with(component + std::string(stand_in_prefix));
}

}  // namespace hot_backup
