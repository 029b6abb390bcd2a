// Isolated copy: a queue that is restored under another name must keep its messages for inspection,
// and must not dead-letter them into the original's targets.
#pragma once

#include "sidecar/transfer/definitions/missing_definitions.hpp"

namespace hot_backup {

// Removes the arguments that drop or forward messages. Returns their names, separated by commas.
std::string drop_lossy_arguments(Definition& queue);

// Overrides a lossy policy: arguments cannot lift its limits, but only one policy applies.
struct ShieldingPolicy {
    DefinitionKey key;
    Definition definition;
    std::string overridden;  // the name of the policy that would drop or forward messages
};

// None if the policies in `definitions` leave the copy's messages alone.
std::optional<ShieldingPolicy> shielding_policy(const DefinitionSet& definitions,
                                                const QueueName& copy, const AnyQueueType& type);
std::string shielding_policy_name(const QueueName& copy);

}  // namespace hot_backup
