// Policy matching: finds the policies that apply to a queue or an exchange, by the rules of
// rabbit_policy:match/2.
#pragma once

#include "sidecar/base/pattern.hpp"
#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

class PolicyMatcher {
public:
    // Throws UnknownShape if the policy's pattern is not supported.
    explicit PolicyMatcher(const Definition& policy);

    bool applies_to_queue(const std::string& name, const AnyQueueType& type) const;
    // False if none of the policy's keys affects exchanges.
    bool applies_to_exchange(const std::string& name) const;

private:
    bool matches(const std::string& name) const;

    std::string apply_to_;
    Pattern pattern_;
    bool concerns_exchanges_ = false;
};

std::int64_t policy_priority(const Definition& policy);

// A view of a queue in a DefinitionSet, which must outlive it.
struct QueueDefinition {
    const Json& text;
    AnyQueueType type;
    std::vector<const Definition*> policies = {};  // all that match, highest priority first

    // The settings of the effective policy, or an empty object.
    Json policy() const;
    // Classic queue mirroring exists up to RabbitMQ 3.13.
    bool is_mirrored() const;
};
using QueueDefinitions = std::map<QueueName, QueueDefinition>;

// Returns all queues of the set. Ignores policies whose pattern is not supported.
QueueDefinitions match_policies(const DefinitionSet& set);

}  // namespace hot_backup
