// Controls: each rule of the ledger can fail.
#include "tests/replay/ledger.hpp"

#include <catch2/catch.hpp>

namespace ledger_cases {

using namespace replay_tests;

TEST_CASE("the ledger rejects each kind of wrong replay") {
    const auto during = [](int from, int to) {
        return Interval{Timestamp(std::chrono::seconds(from)), Timestamp(std::chrono::seconds(to))};
    };
    const auto first = during(1, 2);
    const auto second = during(3, 4);
    const auto always = during(0, 9);
    const Ledger ledger{{"a", first}, {"b", second}, {"c", during(5, 6), false}};
    CHECK(violations(ledger, {{"a", "b", "c"}}).empty());
    CHECK(violations(ledger, {{"a"}, {second}, 1}, second).empty());

    for (const auto& bodies :
         {Texts{"a"}, Texts{"b"}, Texts{"b", "a"}, Texts{"a", "a", "b"}, Texts{"a", "b", "d"}}) {
        CHECK_FALSE(violations(ledger, {bodies}, always).empty());
    }
    CHECK_FALSE(violations(ledger, {{"a", "b", "c"}, {}, 1}, always).empty());
    CHECK_FALSE(violations(ledger, {{"a", "b", "c"}, {second}, 1}).empty());
    CHECK_FALSE(violations(ledger, {{"a"}, {second}, 0}, always).empty());
    CHECK_FALSE(violations(ledger, {{"a"}, {first}, 1}, always).empty());
    CHECK_FALSE(violations(ledger, {{"a"}, {always}, 1}, first).empty());
}

}  // namespace ledger_cases
