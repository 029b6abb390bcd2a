// Shards: the queues that the plugin rabbitmq_sharding derives from an exchange and its policy.
//
// They are named after the nodes, and the plugin declares and binds them itself. A restored shard
// of an old node would take a share of the new messages, which no consumer reaches. So a shard's
// messages go into the target's shard with the same number.
#pragma once

#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

// The policy key that shards an exchange.
inline constexpr const char* sharding_key = "shards-per-node";

struct Shard {
    std::string exchange;
    std::string node;
    std::string number;

    // None unless the name is that of a shard.
    static std::optional<Shard> of(const std::string& queue);
    std::string name() const;
};

struct ShardPlan {
    std::map<QueueName, std::string> successors = {};  // the name of each shard in the target
    std::set<QueueName> surplus = {};                  // of nodes beyond the target's number
};

// `members` are the target's nodes. One that has the name of a backed-up node succeeds that.
ShardPlan plan_shards(const DefinitionSet& backup, std::vector<std::string> members);
// Without the bindings of all shards, and without the shards that have a successor.
DefinitionSet without_shards(DefinitionSet backup, const ShardPlan& shards);
// Whether it is a shard, or a binding of one.
bool is_of_shard(const DefinitionKey& key, const Definition& definition);

}  // namespace hot_backup
