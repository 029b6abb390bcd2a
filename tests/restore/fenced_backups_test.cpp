// Which backups count as those of fenced nodes. The suite restore.fence has real ones.
#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/lineage/skipped_backups.hpp"

#include <catch2/catch.hpp>

namespace fenced_backups_cases {
namespace {

using namespace hot_backup;
using Origins = std::vector<BackupOrigin>;

const RecordedRecovery on_a{10, {"b", "c"}};

// Each letter is a node.
BackupOrigin backup(std::uint64_t sequence, const std::string& nodes, const std::string& members,
                    std::vector<RecordedRecovery> recoveries = {}) {
    BackupOrigin origin;
    origin.sequence = sequence;
    origin.of_cluster = true;
    origin.identity = "data";
    origin.timeline = "initial";
    origin.recoveries = std::move(recoveries);
    for (const char node : nodes) {
        origin.nodes[{node}] = {std::string("first ") + node, sequence};
    }
    for (const char member : members) {
        origin.members.emplace_back(1, member);
    }
    return origin;
}

bool is_fenced(const BackupOrigin& candidate) {
    Origins origins{backup(11, "a", "a", {on_a}), candidate};
    separate_fenced(origins);
    CHECK_FALSE(origins.front().is_fenced);
    return origins.back().is_fenced;
}

}  // namespace

TEST_CASE("only the lost nodes' backups after a recovery are fenced") {
    CHECK(is_fenced(backup(12, "bc", "abc")));
    CHECK(is_fenced(backup(12, "c", "abc", {{5, {"d"}}})));
    CHECK_FALSE(is_fenced(backup(9, "bc", "abc")));
    CHECK_FALSE(is_fenced(backup(12, "bc", "abc", {on_a})));  // their replacements
    CHECK_FALSE(is_fenced(backup(12, "ab", "abc")));          // by a version that records none
    CHECK_FALSE(is_fenced(backup(12, "bc", "bc")));           // the operator has removed a

    INFO("the recovery of a staging restore does not concern the original");
    auto original = backup(12, "bc", "abc");
    original.timeline = "other";
    CHECK_FALSE(is_fenced(original));
}

TEST_CASE("if both sides were recovered, the later recovery counts") {
    CHECK_FALSE(is_fenced(backup(21, "b", "bc", {{20, {"a"}}})));
}

TEST_CASE("neither the survivors nor the fenced nodes manage the other side's backups") {
    Origins origins{backup(9, "abc", "abc"), backup(11, "ad", "ad", {on_a}),
                    backup(12, "bc", "abc")};
    separate_fenced(origins);
    separate_fenced(origins);
    CHECK(origins.back().timeline == "initial-fenced");
    const auto managed_by = [&](const std::string& name, const std::string& instance) {
        const NodeState node{.node = name, .data = {.id = "data"}, .instance = instance};
        const auto lineage = lineages_of(origins).at(0);
        std::vector<std::uint64_t> managed;
        for (const auto& origin : origins) {
            if (is_managed(relation_of(origin, lineage, node))) {
                managed.push_back(origin.sequence);
            }
        }
        return managed;
    };
    CHECK(managed_by("a", "first a") == std::vector<std::uint64_t>{9, 11});
    CHECK(managed_by("b", "second b") == managed_by("a", "first a"));
    CHECK(managed_by("b", "first b").empty());

    INFO("a node that was readmitted with its data");
    origins.push_back(backup(13, "abd", "abd", {on_a}));
    CHECK(managed_by("b", "first b") == managed_by("a", "first a"));
}

}  // namespace fenced_backups_cases
