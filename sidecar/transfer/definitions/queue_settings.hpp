// Queue settings: combines a queue's arguments, policy and operator policy as RabbitMQ does.
#pragma once

#include "sidecar/definitions/policy_matching.hpp"
#include "sidecar/transfer/definitions/drop_limits.hpp"

#include <chrono>

namespace hot_backup {

struct QueueSettings {
    DropLimits limits = {};
    std::optional<std::chrono::milliseconds> expires = {};  // when nobody uses the queue
    // An exchange, or the queue that the default exchange routes to, if a routing key names it.
    std::optional<DefinitionKey> dead_letter_target = {};
    DropLimits rejecting_limits = {};  // the length limits, if a full queue rejects messages
    bool has_delivery_limit = false;   // other than RabbitMQ's default
    std::string dead_letter_exchange = {};
    std::optional<std::string> dead_letter_key = {};  // none: each message's own
    bool at_least_once = false;  // it keeps a dead letter until the target has confirmed it
    std::optional<std::chrono::seconds> max_age = {};  // of a stream
};

class QueuePolicies {
public:
    QueuePolicies() = default;
    explicit QueuePolicies(const DefinitionSet& definitions);

    // Ignores anything but policies and operator policies with a supported pattern.
    void add(const DefinitionKey& key, const Json& text);
    QueueSettings settings_of(const QueueName& name, const Definition& queue) const;
    // The policy or the operator policy that applies.
    std::optional<DefinitionKey> policy_of(const QueueName& name, const AnyQueueType& type,
                                           bool by_operator) const;

private:
    struct Rule {
        PolicyMatcher matcher;
        std::int64_t priority;
        Json settings;
        bool by_operator;
        DefinitionKey key;
    };
    const Rule* best_rule(const QueueName& name, const AnyQueueType& type, bool by_operator) const;
    Json effective(const QueueName& name, const AnyQueueType& type, bool by_operator) const;

    std::map<std::string, std::vector<Rule>> by_vhost_;
};

}  // namespace hot_backup
