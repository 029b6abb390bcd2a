// What the counts before and after a delivery prove.
#include "sidecar/transfer/target/queue_audit.hpp"

#include <catch2/catch.hpp>

namespace queue_audit_cases {

using namespace hot_backup;
using namespace std::chrono_literals;
using Catch::Contains;

const DeliveredTotals hundred{.messages = 100, .bytes = 1000, .largest = 10, .elapsed = 50ms};

TEST_CASE("a shortfall is a loss when a limit was reached and nobody consumed") {
    const auto length =
        compare_counts({.messages = 5}, hundred, {.messages = 100, .limits = {.max_length = 100}});
    CHECK(length.lost == 5);
    CHECK(length.finding ==
          "dropped 5 messages (it had 5, got 100 and has 100); the likely cause is its max-length "
          "of 100 with overflow drop-head");
    CHECK(compare_counts({}, hundred,
                         {.messages = 9, .bytes = 90, .limits = {.max_length_bytes = 99}})
              .lost == 91);
    CHECK(compare_counts({.messages = 5}, hundred, {.limits = {.message_ttl = 10}}).lost == 100);
    auto expiring = hundred;
    expiring.shortest_ttl = 1;
    CHECK_THAT(compare_counts({}, expiring, {.messages = 99}).finding,
               Contains("dropped 1 message ") && Contains("per-message TTL"));
    const Occupancy stream{
        .messages = 60, .consumers = 1, .is_stream = true, .limits = {.retention = true}};
    CHECK(compare_counts({}, hundred, stream).lost == 40);
}

TEST_CASE("a shortfall that has another explanation is no loss") {
    const auto warning = [](const Occupancy& before, const Occupancy& after) {
        const auto result = compare_counts(before, hundred, after);
        CHECK(result.lost == 0);
        return result.finding;
    };
    CHECK(warning({}, {.messages = 120, .limits = {.max_length = 120}}).empty());
    CHECK(warning({.consumers = 1}, {}).empty());
    CHECK_THAT(warning({}, {.consumers = 1, .limits = {.max_length = 10}}),
               Contains("its consumers took them, or its max-length"));
    CHECK_THAT(warning({}, {.messages = 3, .limits = {.max_length = 10}}), Contains("a client"));
    CHECK_THAT(warning({}, {.limits = {.max_length_bytes = 99}}), Contains("a client"));
    CHECK_THAT(warning({}, {.limits = {.max_length_bytes = 5000, .message_ttl = 60000}}),
               Contains("is 100 short"));
    CHECK_THAT(warning({.messages = 50},
                       {.messages = 110, .is_stream = true, .limits = {.retention = true}}),
               Contains("its retention has probably removed older ones"));
}

TEST_CASE("no second delivery is advised where it would duplicate or cannot help") {
    const Occupancy dead_lettering{.messages = 9,
                                   .limits = {.max_length = 9, .dead_letters = true}};
    CHECK_THAT(compare_counts({}, hundred, dead_lettering).advice, Contains("would duplicate"));
    const Occupancy full{.messages = 100, .limits = {.max_length = 100}};
    CHECK_THAT(compare_counts({.messages = 5}, hundred, full).advice, Contains("older ones"));
    CHECK(compare_counts({}, hundred, {.messages = 9, .limits = {.max_length = 9}}).advice.empty());
}

}  // namespace queue_audit_cases
