// The ledger detects each way in which a recovery can be inexact.
#include "tests/ordinary/ledger.hpp"

#include <catch2/catch.hpp>

namespace ledger_cases {

TEST_CASE("the ledger of the ordinary broker reports each discrepancy once") {
    ordinary::Ledger ledger("q");
    const auto first = ledger.publish(false, 10);
    const auto second = ledger.publish(false, 10);
    const auto transient = ledger.publish(true, 10);

    SECTION("losses") {
        CHECK(ledger.audit() == "q: 2 lost, persistent: 0-1\nq: 1 lost, transient: 2\n");
    }
    SECTION("a restart excuses only transient messages") {
        ledger.process(first);
        ledger.drop_transient();
        CHECK(ledger.audit() == "q: 1 lost, persistent: 1\n");
        ledger.process(transient);
        CHECK(ledger.audit() == "q: 1 back after a restart had dropped them: 2\n");
    }
    SECTION("surplus messages") {
        for (const auto& body : {transient, second, first}) {
            ledger.process(body);
        }
        CHECK(ledger.audit().empty());
        ledger.process(second);
        ledger.process(transient + "x");
        ledger.process(ordinary::Ledger("other").publish(false, 10));
        CHECK(ledger.audit() == "q: 2 foreign or corrupt: 0 2\nq: 1 processed again: 1\n");
    }
    CHECK(ledger.audit().empty());
}

}  // namespace ledger_cases
