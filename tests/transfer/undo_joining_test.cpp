// The rules for an undo of several events: which belong together, and what their receipts mean.
#include "sidecar/undo/plan/accidents.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"

#include <catch2/catch.hpp>

namespace undo_joining_cases {
namespace {

using namespace hot_backup;
using Places = std::vector<std::size_t>;

Timestamp at(int seconds) {
    return Timestamp(std::chrono::hours(500'000) + std::chrono::seconds(seconds));
}

RemovalEvent purge(int seconds) {
    return {.kind = RemovalEvent::Kind::purge,
            .name = {"/", "q"},
            .from = at(seconds),
            .to = at(seconds),
            .messages = 5};
}

Receipt attempt(const RemovalEvent& event, int seconds) {
    return {at(seconds), UndoneEvent{event.id(), event.from, event.to}};
}

}  // namespace

TEST_CASE("events form an accident until a minute passes without one") {
    const auto accidents = group_into_accidents({{at(100), at(100)},
                                                 {at(161), at(161)},
                                                 {at(221), at(221)},
                                                 {at(0), at(3600)},
                                                 {at(3600), at(7200)},
                                                 {at(3600), at(7200)}});
    REQUIRE(accidents.size() == 3);
    CHECK(accidents[0].events == Places{4, 5});
    CHECK(accidents[0].since > at(3600));
    CHECK(accidents[1].events == Places{2, 1, 3});
    CHECK(accidents[1].since == at(161));
    CHECK(accidents[1].until == at(221));
    CHECK(accidents[2].events == Places{0});
}

TEST_CASE("two exact events share messages only if a restore lies between them") {
    CHECK_FALSE(may_repeat_messages(purge(10), purge(20), {Receipt{at(5)}, Receipt{at(25)}}));
    CHECK(may_repeat_messages(purge(10), purge(20), {Receipt{at(15)}}));
    CHECK(may_repeat_messages(purge(10), purge(20), {attempt(purge(10), 15)}));
    auto after_hole = purge(20);
    after_hole.messages.reset();
    CHECK(may_repeat_messages(purge(10), after_hole, {}));
}

TEST_CASE("a resumed undo ignores the attempts at all of its events, and no others") {
    const std::vector receipts{attempt(purge(10), 30), attempt(purge(20), 30)};
    CHECK(restored_since_any({purge(10), purge(20)}, receipts, OwnAttempts::ignore) == 0U);
    CHECK_FALSE(restored_since_any({purge(10), purge(20)}, receipts, OwnAttempts::count));
    CHECK_FALSE(restored_since_any({purge(10)}, receipts, OwnAttempts::ignore));
}

TEST_CASE("the receipt of a discard is not about an inferred event of the same time") {
    auto inferred = purge(20);
    inferred.from = at(0);
    auto receipt = attempt(purge(10), 30);
    CHECK(is_about(receipt, inferred));
    receipt.event->is_discard = true;
    const Receipts stored(std::vector{receipt_line("job", true, {{inferred.name, receipt}})});
    CHECK_FALSE(is_about(stored.of(inferred.name).at(0), inferred));
}

}  // namespace undo_joining_cases
