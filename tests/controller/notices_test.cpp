// Which outcomes are notified, and when.
#include "tests/controller/scripted_node.hpp"

#include <catch2/catch.hpp>

namespace notices_cases {
namespace {

using namespace controller_tests;

const RoundResult good{"new"};
const RoundResult no_copy{"new", {{"b", Step::copy, {"failed", "no copy"}}}};
const RoundResult no_backup{"", {{"a", Step::backup, {"failed", "no backup"}}}};

// Each function returns whether the event was notified. A minute passes after each.
struct Notifying {
    bool was_notified() {
        pass_time(loop, 1min);
        return !std::exchange(node.notifications, {}).empty();
    }
    bool steps_end(std::uint64_t round, const RoundResult& steps) {
        notifier.steps_ended(round, steps, node.configured);
        return was_notified();
    }
    bool round_ends(std::uint64_t round, const RoundResult& result) {
        notifier.round_ended(round, result, node.configured);
        return was_notified();
    }
    void expect_wait_for_copies(std::uint64_t round) {
        CHECK_FALSE(steps_end(round, good));
        CHECK(round_ends(round, good));
    }

    EventLoop loop;
    ScriptedNode node{loop};
    Notifier notifier{node.parts};
};

}  // namespace

TEST_CASE_METHOD(Notifying, "a round is notified with its result") {
    expect_wait_for_copies(1);
    expect_wait_for_copies(2);
}

TEST_CASE_METHOD(Notifying, "a slow round does not hide a newer failure") {
    CHECK_FALSE(steps_end(1, good));
    CHECK(steps_end(2, no_backup));
    CHECK_FALSE(round_ends(2, no_backup));
    CHECK_FALSE(round_ends(1, good));
}

TEST_CASE_METHOD(Notifying, "a frequent schedule waits for copies only while they are in doubt") {
    node.configured.is_frequent = true;
    expect_wait_for_copies(1);
    SECTION("after a failed copy") {
        CHECK(steps_end(2, good));
        CHECK_FALSE(round_ends(2, no_copy));
        expect_wait_for_copies(3);
    }
    SECTION("not after a failed backup") {
        CHECK(steps_end(2, no_backup));
        CHECK_FALSE(round_ends(2, no_backup));
    }
    SECTION("after another node's round") {
        notifier.part_ended();
        expect_wait_for_copies(2);
    }
    CHECK(steps_end(4, good));
}

TEST_CASE_METHOD(Notifying, "a slow server gets the first outcome, the failure and the newest") {
    node.delays["notify"] = 10s;
    std::uint64_t round = 0;
    for (const std::string id : {"first", "a", "b", "c", "d"}) {
        notifier.round_ended(++round, {id, id == "b" ? no_copy.failures : Failures()},
                             node.configured);
        pass_time(loop, 1s);
    }
    pass_time(loop, 1min);
    Lines delivered;
    std::ranges::transform(node.notifications, std::back_inserter(delivered),
                           &Notification::backup);
    CHECK(delivered == Lines{"first", "b", "d"});
}

TEST_CASE_METHOD(ControlledNode, "a frequent schedule repeats an outcome once a minute") {
    node.schedule(10s);
    start();
    pass(10min);
    CHECK(node.notifications.size() == 10);

    node.errors["back up"] = {no_backup.failures.at(0).error};
    pass(20s);
    REQUIRE(node.notifications.size() == 12);
    CHECK(node.notifications.at(10).error == "no backup.");
    CHECK(node.notifications.at(11).error.empty());
}

TEST_CASE_METHOD(ControlledNode, "a failed notification is remembered until one succeeds") {
    node.errors["notify"] = {{"failed", "status 404"}};
    start();
    run_now();
    CHECK(controller->notification_failure().value().error.message == "status 404");
    run_now();
    CHECK_FALSE(controller->notification_failure());
}

TEST_CASE_METHOD(ControlledNode,
                 "a planned stop pages nobody, but a failure that outlasts it does") {
    node.schedule(10s);
    node.errors["back up"].assign(100, no_backup.failures.at(0).error);
    start();
    controller->expect_stop_of_member();
    pass(44s);
    CHECK(node.notifications.empty());
    CHECK(node.reported.size() == 4);
    pass(10s);
    CHECK(node.notifications.at(0).error == "no backup.");

    node.notifications.clear();
    pass(1min);
    node.notifications.clear();
    CHECK_FALSE(node.complete(controller->finish(LastBackup::always)).failures.empty());
    pass(1min);
    CHECK(node.notifications.empty());
}

}  // namespace notices_cases
