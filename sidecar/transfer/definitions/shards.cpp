#include "sidecar/transfer/definitions/shards.hpp"

#include "sidecar/transfer/definitions/definition_lookup.hpp"

#include <algorithm>
#include <string_view>

namespace hot_backup {
namespace {

constexpr std::string_view shard_prefix = "sharding: ";
constexpr std::string_view shard_separator = " - ";

// The queue that the definition is, or is a binding of. Empty for any other.
std::string queue_concerned(const DefinitionKey& key, const Definition& definition) {
    if (key.category == Category::bindings &&
        text_of(definition.text, "destination_type") == "queue") {
        return text_of(definition.text, "destination");
    }
    return key.category == Category::queues ? key.name : "";
}

std::map<std::string, std::string> pair_nodes(const std::set<std::string>& old_nodes,
                                              std::vector<std::string> members) {
    std::map<std::string, std::string> successors;
    for (const auto& node : old_nodes) {
        if (std::erase(members, node) > 0) {
            successors[node] = node;
        }
    }
    auto member = members.begin();
    for (const auto& node : old_nodes) {
        if (member != members.end() && !successors.contains(node)) {
            successors[node] = *member++;
        }
    }
    return successors;
}

}  // namespace

std::optional<Shard> Shard::of(const std::string& queue) {
    const auto last = queue.rfind(shard_separator);
    if (!queue.starts_with(shard_prefix) || last == std::string::npos) {
        return std::nullopt;
    }
    const auto first = queue.rfind(shard_separator, last - shard_separator.size());
    if (first == std::string::npos || first < shard_prefix.size()) {
        return std::nullopt;
    }
    const auto node = first + shard_separator.size();
    return Shard{queue.substr(shard_prefix.size(), first - shard_prefix.size()),
                 queue.substr(node, last - node), queue.substr(last + shard_separator.size())};
}

std::string Shard::name() const {
    const std::string separator(shard_separator);
    return std::string(shard_prefix) + exchange + separator + node + separator + number;
}

ShardPlan plan_shards(const DefinitionSet& backup, std::vector<std::string> members) {
    std::map<QueueName, Shard> shards;
    std::map<QueueName, std::set<std::string>> nodes;  // by exchange
    for (const auto& [key, queue] : in_category(backup, Category::queues)) {
        const auto shard = Shard::of(key.name);
        if (shard && backup.contains(exchange_key({key.vhost, shard->exchange}))) {
            shards.emplace(key.resource(), *shard);
            nodes[{key.vhost, shard->exchange}].insert(shard->node);
        }
    }
    std::ranges::sort(members);
    ShardPlan plan;
    for (auto& [queue, shard] : shards) {
        const auto successors = pair_nodes(nodes.at({queue.vhost, shard.exchange}), members);
        if (const auto successor = successors.find(shard.node); successor != successors.end()) {
            shard.node = successor->second;
            plan.successors[queue] = shard.name();
        } else {
            plan.surplus.insert(queue);
        }
    }
    return plan;
}

DefinitionSet without_shards(DefinitionSet backup, const ShardPlan& shards) {
    std::erase_if(backup, [&](const auto& entry) {
        const auto& key = entry.first;
        const QueueName queue{key.vhost, queue_concerned(key, entry.second)};
        return shards.successors.contains(queue) ||
               (key.category == Category::bindings && shards.surplus.contains(queue));
    });
    return backup;
}

bool is_of_shard(const DefinitionKey& key, const Definition& definition) {
    return Shard::of(queue_concerned(key, definition)).has_value();
}

}  // namespace hot_backup
