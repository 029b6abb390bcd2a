// Which of a target's shards gets the messages of each shard of a backup.
#include "sidecar/transfer/definitions/shards.hpp"

#include <catch2/catch.hpp>

namespace shards_cases {

using namespace hot_backup;

QueueName shard_on(const std::string& node) {
    return {"/", "sharding: a - b - " + node + " - 0"};
}

TEST_CASE("a shard's name is split from its end") {
    const auto shard = Shard::of(shard_on("rabbit@x").name).value();
    CHECK(shard.exchange == "a - b");
    CHECK(shard.node == "rabbit@x");
    CHECK(shard.name() == shard_on("rabbit@x").name);
    CHECK_FALSE(Shard::of("sharding: logs - 0"));
    CHECK_FALSE(Shard::of("sharding: - "));
    CHECK_FALSE(Shard::of("logs - rabbit@x - 0"));
}

TEST_CASE("a node keeps its own shards, and the others are paired in order") {
    DefinitionSet backup;
    backup[exchange_key({"/", "a - b"})] = {};
    backup[queue_key({"/", "sharding: no exchange - n@1 - 0"})] = {};
    for (const auto* node : {"n@1", "n@2", "n@3"}) {
        backup[queue_key(shard_on(node))] = {};
    }
    const auto plan = plan_shards(backup, {"n@2", "new@host"});
    CHECK(plan.successors ==
          std::map<QueueName, std::string>{{shard_on("n@1"), shard_on("new@host").name},
                                           {shard_on("n@2"), shard_on("n@2").name}});
    CHECK(plan.surplus == std::set{shard_on("n@3")});
    CHECK(without_shards(backup, plan).size() == 3);
}

}  // namespace shards_cases
