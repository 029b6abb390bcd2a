// Game days: chains of disasters on one cluster. The output is the operator's transcript.
//
// By default a sample runs. HOT_BACKUP_SOAK=1 runs every disaster with every kind of repository,
// and HOT_BACKUP_CASE=REGEX those whose name matches, such as "bucket: (partition|rollback)".
#include "sidecar/base/environment.hpp"
#include "tests/gameday/disasters.hpp"
#include "tests/harness/soak.hpp"

#include <catch2/catch.hpp>

#include <regex>

namespace recipes_cases {

using namespace gameday;
using hot_backup::environment_value;

namespace {

struct Setup {
    std::string name;
    Storage storage;
    LostMachines lost_machines;
};

struct Disaster {
    const char* name;
    void (*play)(GameDay&);
};

constexpr Disaster disasters[] = {
    {"purge", [](GameDay& day) { day.purge_queues(); }},
    {"partition", [](GameDay& day) { day.partition_network(); }},
    {"one node", [](GameDay& day) { day.lose_one_node(); }},
    {"rollback", [](GameDay& day) { day.roll_back(); }},
    {"whole cluster", [](GameDay& day) { day.lose_whole_cluster(); }},
    {"two survivors", [](GameDay& day) { day.lose_most_of_cluster({node_c}); }},
    {"one survivor",
     [](GameDay& day) {
         day.lose_most_of_cluster({node_c, node_b});
     }},
    {"lost nodes return", [](GameDay& day) { day.return_of_lost_nodes(); }},
    {"everything, as nodes", [](GameDay& day) { day.lose_everything(true); }},
    {"everything, as queues", [](GameDay& day) { day.lose_everything(false); }},
};

bool is_selected(const std::string& name) {
    const std::string usual = harness::is_soak() ? "" : "per-node: (purge|two survivors)";
    return std::regex_search(name,
                             std::regex(environment_value("HOT_BACKUP_CASE").value_or(usual)));
}

}  // namespace

TEST_CASE("a cluster recovers from disasters with the recipes of the manual") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("game days need RabbitMQ 3.13 or later");
    }
    const auto setup =
        GENERATE(Setup{"per-node", Storage::per_node, LostMachines::reject},
                 Setup{"encrypted", Storage::per_node_encrypted, LostMachines::time_out},
                 Setup{"bucket", Storage::shared_bucket, LostMachines::reject});
    std::optional<GameDay> day;
    for (const auto& disaster : disasters) {
        const auto name = setup.name + ": " + disaster.name;
        if (!is_selected(name)) {
            continue;
        }
        INFO(name);
        if (!day) {
            day.emplace(setup.storage, setup.lost_machines);
        }
        narrate("=== " + name);
        disaster.play(*day);
        day->play_second_act();
    }
    if (day) {
        day->await_schedule();
    }
}

}  // namespace recipes_cases
