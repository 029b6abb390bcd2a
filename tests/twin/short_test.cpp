// The short form of the twin test. It is one case, so that four boots are enough.
#include "tests/twin/procedures.hpp"
#include "tests/twin/seeds.hpp"
#include "tests/twin/twins.hpp"

#include <catch2/catch.hpp>

namespace short_cases {

using namespace twin;

TEST_CASE("a broker with the plugin behaves like one without it") {
    auto twins = Twins::start();
    twins.compare(held_deliveries());
    twins.compare(wide_fanout());
    const auto seeds = seeds_of_turn(2);
    twins.compare(random_traffic(seeds[0]));
    twins.start_second_nodes();
    twins.compare(random_traffic(seeds[1], reset_with_peer_discovery()));
}

}  // namespace short_cases
