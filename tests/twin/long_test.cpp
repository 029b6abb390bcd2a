// The twin test with more seeds, all procedures, the disk, and the manual's time limit.
#include "tests/twin/procedures.hpp"
#include "tests/twin/seeds.hpp"
#include "tests/twin/twins.hpp"

#include <catch2/catch.hpp>

namespace long_cases {

using namespace twin;

TEST_CASE("the twins stay alike under random traffic") {
    auto twins = Twins::start();
    twins.compare(held_deliveries());
    twins.compare(wide_fanout());
    for (const auto seed : seeds_of_turn(harness::is_soak() ? 50 : 5)) {
        twins.compare(random_traffic(seed));
    }
    twins.compare_disk_use();
}

TEST_CASE("the twins stay alike through the procedures of RabbitMQ's guides") {
    auto twins = Twins::start();
    twins.start_second_nodes();
    auto procedures = other_procedures();
    procedures.insert(procedures.begin(), reset_with_peer_discovery());
    const auto seeds = seeds_of_turn(procedures.size());
    for (std::size_t number = 0; number < procedures.size(); ++number) {
        if (harness::has_turn(number, 3)) {
            twins.compare(random_traffic(seeds[number], procedures[number]));
        }
    }
    twins.compare_disk_use();
}

TEST_CASE("the logs release their messages within two seconds", "[timed]") {
    auto twins = Twins::start();
    twins.compare(held_deliveries(), release_time);
    twins.compare(wide_fanout(), release_time);
}

}  // namespace long_cases
