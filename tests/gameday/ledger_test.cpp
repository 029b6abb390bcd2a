// Controls: the ledger of the game days can fail.
#include "tests/gameday/ledger.hpp"

#include <catch2/catch.hpp>

namespace ledger_cases {

using namespace gameday;
using namespace std::chrono_literals;
using Violations = std::vector<std::string>;

TEST_CASE("the ledger reports lost, duplicated and returned messages") {
    Ledger ledger;
    for (const auto time : {10s, 20s, 30s}) {
        ledger.accepted(ledger.sending(Timestamp(time)), Timestamp(time + 1s));
    }
    ledger.sending(Timestamp(40s));

    SECTION("without a restore") {
        CHECK(ledger.audit({1, 1, 2}, true) == Violations{"lost 0", "duplicated 1"});
    }
    SECTION("after a rollback") {
        ledger.allow_loss_since(Timestamp(15s));
        ledger.roll_back(Timestamp(25s));
        CHECK(ledger.audit({2}, true) == Violations{"lost 0", "returned 2"});
    }
    SECTION("after a queue was consumed") {
        CHECK(ledger.audit({0, 1, 2}, true).empty());
        CHECK(ledger.audit({2}, true) == Violations{"returned 2"});
    }
    SECTION("after a stream was read") {
        CHECK(ledger.audit({0, 1, 2, 3}, false).empty());
        CHECK(ledger.audit({0, 1, 2}, false) == Violations{"lost 3"});
    }
}

}  // namespace ledger_cases
