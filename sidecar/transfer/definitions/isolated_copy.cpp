#include "sidecar/transfer/definitions/isolated_copy.hpp"

#include "sidecar/transfer/definitions/adaptation.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool is_lossy_setting(std::string_view key, const Json& value) {
    // From RabbitMQ 4.0, removing a higher or negative limit would lower it to this default.
    constexpr int default_delivery_limit = 20;
    if (key == "delivery-limit") {
        return value >= 0 && value < default_delivery_limit;
    }
    return key.starts_with("dead-letter-") || key.starts_with("max-length") ||
           key == "message-ttl" || key == "expires" || key == "max-age";
}

bool is_lossy_policy(const Definition& policy) {
    const auto settings = part_of(policy.text, "definition");
    return std::any_of(settings.items().begin(), settings.items().end(),
                       [](const auto& item) { return is_lossy_setting(item.key(), item.value()); });
}

std::string pattern_of_only(const std::string& name) {
    std::string pattern = "^";
    for (const char character : name) {
        if (std::string_view(R"(\^$.|?*+()[]{})").contains(character)) {
            pattern += '\\';
        }
        pattern += character;
    }
    return pattern + "$";
}

// A policy needs a key. Every queue type accepts this one, and no queue reaches a petabyte.
Definition neutral_policy(const QueueName& queue, std::uint64_t priority) {
    using erlang::binary;
    constexpr std::uint64_t petabyte = 1'000'000'000'000'000;
    const auto field = [](const char* key, const erlang::Term& value) {
        return erlang::tuple({binary(key), value});
    };
    const auto pattern = pattern_of_only(queue.name);
    const auto settings = erlang::list({field("max-length-bytes", erlang::integer(petabyte))});
    return {{{"pattern", pattern},
             {"apply-to", "queues"},
             {"priority", priority},
             {"definition", {{"max-length-bytes", petabyte}}}},
            erlang::tuple(
                {erlang::atom("parameter"), binary(queue.vhost), binary("policy"),
                 binary(shielding_policy_name(queue)),
                 erlang::list({field("pattern", binary(pattern)), field("definition", settings),
                               field("priority", erlang::integer(priority)),
                               field("apply-to", binary("queues"))})})};
}

}  // namespace

std::string drop_lossy_arguments(Definition& queue) {
    const auto arguments = part_of(queue.text, "arguments");
    return drop_settings(queue, [&](const std::string& key) {
        return key.starts_with("x-") &&
               is_lossy_setting(key.substr(2), arguments.value(key, Json()));
    });
}

// Weaker policies count too: RabbitMQ skips a policy with a key that the queue's type lacks.
std::optional<ShieldingPolicy> shielding_policy(const DefinitionSet& definitions,
                                                const QueueName& copy, const AnyQueueType& type) {
    const DefinitionKey own{Category::policies, copy.vhost, shielding_policy_name(copy)};
    const DefinitionSet::value_type* lossy = nullptr;
    std::int64_t highest = 0;
    for (const auto& entry : in_category(definitions, Category::policies)) {
        const auto& [key, policy] = entry;
        if (key.vhost != copy.vhost || key == own ||
            !PolicyMatcher(policy).applies_to_queue(copy.name, type)) {
            continue;
        }
        highest = std::max(highest, policy_priority(policy));
        if (is_lossy_policy(policy) &&
            (lossy == nullptr || policy_priority(policy) > policy_priority(lossy->second))) {
            lossy = &entry;
        }
    }
    if (lossy == nullptr) {
        return std::nullopt;
    }
    return ShieldingPolicy{own, neutral_policy(copy, static_cast<std::uint64_t>(highest) + 1),
                           lossy->first.name};
}

std::string shielding_policy_name(const QueueName& copy) {
    return "hot-backup-copy-" + copy.name;
}

}  // namespace hot_backup
