// Game days: chains of disasters on one cluster. The output is the operator's transcript.
//
// Each turn plays two disasters with one kind of repository, and 15 turns play all. The soak plays
// all, and HOT_BACKUP_CASE=REGEX those whose name matches, such as "bucket: (partition|rollback)".
#include "sidecar/base/environment.hpp"
#include "tests/gameday/disasters.hpp"
#include "tests/harness/rotation.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <numeric>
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

const Setup setups[] = {
    {"per-node", Storage::per_node, LostMachines::reject},
    {"encrypted", Storage::per_node_encrypted, LostMachines::time_out},
    {"bucket", Storage::shared_bucket, LostMachines::reject},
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

// The periods have no common divisor, so every disaster meets every setup.
constexpr std::size_t setup_period = std::size(setups);
constexpr std::size_t disaster_period = 5;
static_assert(std::gcd(setup_period, disaster_period) == 1);

std::string name_of(const Setup& setup, const Disaster& disaster) {
    return setup.name + ": " + disaster.name;
}

std::vector<Disaster> selected_disasters(std::size_t setup_number) {
    std::vector<Disaster> selected;
    if (const auto pattern = environment_value("HOT_BACKUP_CASE")) {
        std::ranges::copy_if(disasters, std::back_inserter(selected), [&](const auto& disaster) {
            return std::regex_search(name_of(setups[setup_number], disaster), std::regex(*pattern));
        });
    } else if (harness::has_turn(setup_number, setup_period)) {
        selected = harness::sample_of(disasters, disaster_period);
    }
    return selected;
}

void play(const Setup& setup, const std::vector<Disaster>& selected) {
    for (const auto& disaster : selected) {
        narrate("selected: " + name_of(setup, disaster));
    }
    GameDay day(setup.storage, setup.lost_machines);
    for (const auto& disaster : selected) {
        INFO(name_of(setup, disaster));
        narrate("=== " + name_of(setup, disaster));
        disaster.play(day);
        day.play_second_act();
    }
    day.await_schedule();
}

}  // namespace

TEST_CASE("a cluster recovers from disasters with the recipes of the manual") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("game days need RabbitMQ 3.13 or later");
    }
    const auto setup_number = GENERATE(range(std::size_t{0}, std::size(setups)));
    const auto& setup = setups[setup_number];
    const auto selected = selected_disasters(setup_number);
    if (!selected.empty()) {
        play(setup, selected);
    }
}

}  // namespace recipes_cases
