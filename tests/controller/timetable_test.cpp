// When the controller starts something: clocks that run and are set, restarts, retries and spools.
#include "tests/controller/scripted_node.hpp"

#include <catch2/catch.hpp>

namespace timetable_cases {
namespace {

using namespace controller_tests;
using std::chrono::days;

constexpr std::chrono::seconds night = 150min;
const StepError stalled{"stalled", "it stalled"};

struct Scheduled : ControlledNode {
    Scheduled() { node.clock_offset = midnight.time_since_epoch(); }

    void start_nightly() {
        node.configured.backups = {"30 2 * * *", "utc"};
        start();
    }
    // The controller notices it within five seconds.
    void set_clock(sys_seconds time) {
        node.clock_offset += time - node.clock();
        pass(5s);
    }
    sys_seconds next() const { return controller->status(Activity::backup).next.value(); }
    std::size_t backups() const { return node.lines_of("back up").size(); }

    const sys_seconds midnight{days(20'000)};
};

}  // namespace

TEST_CASE_METHOD(Scheduled, "a backup is due once, at its time") {
    start_nightly();
    pass(night - 1ms);
    CHECK(backups() == 0);
    pass(1ms);
    CHECK(backups() == 1);
    CHECK(next() == midnight + night + days(1));
    pass(1h);
    CHECK(backups() == 1);
    CHECK_FALSE(controller->status(Activity::backup).last.value().has_failed);
}

TEST_CASE_METHOD(Scheduled, "it is due once after a jump over days") {
    start_nightly();
    set_clock(midnight + days(5));
    pass(1min);
    CHECK(backups() == 1);
    CHECK(next() == midnight + days(5) + night);
}

TEST_CASE_METHOD(Scheduled, "it is not due again when the clock is set back a little, even twice") {
    start_nightly();
    pass(night + 5s);
    for (const auto step : {30s, 40s}) {
        set_clock(midnight + night - step);
        CHECK(next() == midnight + night + days(1));
        pass(1min);
    }
    CHECK(backups() == 1);
}

TEST_CASE_METHOD(Scheduled, "it is planned again when the clock was wrong") {
    start_nightly();
    set_clock(midnight + days(1000));
    set_clock(midnight + days(1));
    CHECK(next() == midnight + days(1) + night);
    pass(night);
    CHECK(backups() == 2);
}

TEST_CASE_METHOD(Scheduled, "no step back delays an interval") {
    const std::chrono::seconds step = GENERATE(0s, 1s, 3s, 240s, 1200s, 3600s, 2400h);
    node.schedule(10s);
    start();
    pass(4s);
    node.clock_offset -= step;
    pass(5s);
    CHECK(backups() == 0);
    pass(1s);
    CHECK(backups() == 1);
    pass(10s);
    CHECK(backups() >= 2);
    // The members of a cluster agree again.
    CHECK(next().time_since_epoch() % 10s == 0s);
}

TEST_CASE_METHOD(Scheduled, "an interval is due once after a step forward") {
    node.schedule(10s);
    start();
    pass(4s);
    node.clock_offset += 1h;
    pass(5s);
    CHECK(backups() == 1);
    pass(1s);
    CHECK(backups() == 2);
}

TEST_CASE_METHOD(Scheduled, "only the elected node runs what is due") {
    node.elected = GENERATE("a", "b");
    node.listed.to_drill = "old";
    node.configured.drills = {"30 2 * * *", "utc"};
    start_nightly();
    pass(night);
    const bool is_elected = node.elected == "a";
    CHECK(backups() == (is_elected ? 1 : 0));
    CHECK(node.lines_of("drill") == (is_elected ? Lines{"drill old"} : Lines()));
    CHECK(controller->status(Activity::drill).last.has_value() == is_elected);
}

TEST_CASE_METHOD(Scheduled, "a drill that fails, or has no backup, is reported and notified") {
    node.listed.to_drill = GENERATE("old", "");
    node.errors["drill"] = {stalled};
    node.configured.drills = {"30 2 * * *", "utc"};
    start();
    pass(night);
    CHECK(node.reported.at(0).step == Step::drill);
    CHECK(node.notifications.at(0).kind == Step::drill);
    CHECK(controller->status(Activity::drill).last.value().has_failed);
}

TEST_CASE_METHOD(Scheduled, "a backup that was missed is made once") {
    const auto [newest, now, is_missed] =
        GENERATE(table<std::chrono::seconds, std::chrono::seconds, bool>({
            {night, night + 100s, false},
            {night + 10s, night + days(1) - 10s, false},
            {night + 10s, night + days(1), true},
            {night - 1s, night, true},
            {days(9), days(1), false},  // by a clock that was wrong
        }));
    node.listed.newest_start = midnight + newest;
    node.clock_offset += now;
    start_nightly();
    pass(5s);
    CHECK(backups() == (is_missed ? 1 : 0));
}

TEST_CASE_METHOD(Scheduled, "a missed backup waits for the repository and the members") {
    node.listed.newest_start = midnight - days(2);
    SECTION("until the disk is mounted") {
        node.errors["list"] = {stalled, stalled};
        start_nightly();
        pass(59s);
        CHECK(backups() == 0);
        CHECK(node.logged.at(0).starts_with("cannot determine yet"));
        pass(1s);
    }
    SECTION("for ten minutes, if another node is elected or one is down") {
        node.are_members_up = GENERATE(true, false);
        node.elected = node.are_members_up ? "b" : "a";
        start_nightly();
        pass(9min);
        CHECK(backups() == 0);
    }
    SECTION("a round that is requested before the boot takes its place") {
        node.configured.is_booted = false;
        start_nightly();
        run_now();
        node.configured.is_booted = true;
    }
    pass(1h);
    CHECK(backups() == 1);
}

TEST_CASE_METHOD(Scheduled,
                 "what is due while a round runs is skipped, or waits if it is frequent") {
    const auto [interval, expected] =
        GENERATE(table<std::chrono::seconds, std::size_t>({{1min, 2}, {10s, 2}, {1h, 0}}));
    node.schedule(interval);
    node.delays["back up"] = 150s;
    start();
    pass(interval + 149s);
    CHECK(backups() == 1);
    CHECK(node.logged.size() == expected);
    CHECK(controller->start_round().error().code == "busy");
    pass(2s);
    CHECK(backups() == (interval < 1min ? 2 : 1));
}

TEST_CASE_METHOD(Scheduled, "a failed round is retried: its backup, and then only its copies") {
    node.members = {"b"};
    node.schedule(1h);
    node.errors = {{"back up", {stalled}}, {"await member", {stalled}}};
    start();
    pass(1h + 59s);
    CHECK(backups() == 1);
    pass(1s);
    CHECK(backups() == 2);
    pass(179s);
    CHECK(node.lines_of("repeat").empty());
    pass(1s);
    CHECK(node.lines_of("repeat") == Lines{"repeat copy on b"});
    pass(30min);
    CHECK(backups() == 2);
    REQUIRE(node.notifications.size() == 3);
    CHECK(node.notifications.at(1).error == "copy on b: it stalled.");
    CHECK(node.notifications.at(2).error.empty());
}

TEST_CASE_METHOD(Scheduled, "a requested round is retried only in the place of one that was due") {
    node.schedule(1h);
    node.errors["back up"] = {stalled, stalled, stalled};
    start();
    run_now();
    pass(30min);
    CHECK(backups() == 1);
    pass(30min);
    run_now();
    pass(178s);
    CHECK(backups() == 3);
    pass(1s);
    CHECK(backups() == 4);
}

TEST_CASE_METHOD(Scheduled, "a spool starts a backup without a schedule, in the node's turn") {
    const bool is_half_full = GENERATE(true, false);
    node.spool_state = {is_half_full, !is_half_full, false, 2};
    start();
    pass(9s);
    CHECK(backups() == 0);
    pass(1s);
    CHECK(backups() == 1);
    pass(is_half_full ? 59s : 299s);
    CHECK(backups() == 1);
    pass(11s);
    CHECK(backups() == 2);
}

TEST_CASE_METHOD(Scheduled, "during a pause, only a round that a user starts deletes anything") {
    node.configured.is_paused = true;
    node.configured.has_retention = true;
    node.configured.destination = "/copies";
    start();
    run_now();
    pass(1s);
    CHECK(node.lines_of("prune").size() == 1);
    CHECK(node.lines_of("delete copies").size() == 1);

    node.steps.clear();
    node.spool_state.is_half_full = true;
    pass(30s);
    CHECK(backups() == 1);
    CHECK(node.lines_of("copy").size() == 1);
    node.errors["back up"] = {{"failed", "the disk is full", "", "no_space"}};
    pass(60s);
    CHECK(backups() == 2);
    CHECK(node.lines_of("prune").empty());
    CHECK(node.lines_of("delete copies").empty());
}

TEST_CASE_METHOD(Scheduled, "a pause cancels the deletions of a round that this member missed") {
    node.configured.has_retention = true;
    start();
    controller->demand_upkeep();
    node.configured.is_paused = true;
    node.spool_state.is_half_full = true;
    pass(30s);
    CHECK(backups() == 1);
    CHECK(node.lines_of("prune").empty());
}

TEST_CASE_METHOD(Scheduled, "a stop ends with a backup and its copy, which delete nothing") {
    node.schedule(1h);
    node.configured.destination = "/copies";
    node.fixed_id = "last";
    start();
    node.steps.clear();
    const auto [wanted, has_backup, makes_backup] = GENERATE(table<LastBackup, bool, bool>({
        {LastBackup::never, true, false},
        {LastBackup::unless_first, false, false},
        {LastBackup::unless_first, true, true},
        {LastBackup::always, false, true},
    }));
    if (has_backup) {
        node.listed.newest_start = midnight;
    }
    CHECK(node.complete(controller->finish(wanted)).failures.empty());
    pass(2h);
    std::erase(node.steps, "list");
    const Lines last_round{"announce stop", "check space",   "back up",         "verify last now",
                           "probe",         "copy all last", "check copy last", "record last"};
    CHECK(node.steps == (makes_backup ? last_round : Lines{"announce stop"}));
}

}  // namespace timetable_cases
