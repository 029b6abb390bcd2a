// The decisions of `undo`, as tables of events and receipts. Backups are hourly.
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/plan/queue_event_choice.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"

#include <catch2/catch.hpp>

namespace undo_rules_cases {
namespace {

using namespace hot_backup;
using Kind = RemovalEvent::Kind;
using Count = std::optional<std::uint64_t>;

Timestamp ago(int hours) {
    return Timestamp(std::chrono::hours(500'000 - hours));
}

RemovalEvent inferred(Kind kind, int hours, Count messages) {
    return {.kind = kind,
            .name = {"/", "q"},
            .from = ago(hours + 1),
            .to = ago(hours),
            .messages = messages};
}

RemovalEvent drop(int hours, Count messages) {
    return inferred(Kind::drop, hours, messages);
}

RemovalEvent consumed(int hours, Count messages) {
    auto event = drop(hours, messages);
    event.is_consumed = true;
    return event;
}

RemovalEvent restart(int hours) {
    auto event = drop(hours, 50);
    event.is_by_restart = true;
    return event;
}

RemovalEvent recorded(Kind kind, int hours, Count messages) {
    auto event = inferred(kind, hours, messages);
    event.from = event.to;
    return event;
}

RemovalEvent purge(int hours, Count messages = 5) {
    return recorded(Kind::purge, hours, messages);
}

// By a length limit that was set just before the backup of `changed` hours ago.
RemovalEvent evicted(int hours, Count messages, int changed) {
    auto event = recorded(Kind::discard, hours, messages);
    event.discard = Discard{.episode = ago(changed) - std::chrono::minutes(1), .first = event.to};
    return event;
}

RemovalEvent poisoned(int hours, Count messages) {
    auto event = recorded(Kind::discard, hours, messages);
    event.discard = Discard{.cause = Discard::Cause::delivery_limit, .first = event.to};
    return event;
}

Receipt undo_of(const RemovalEvent& event, Count messages = 5) {
    return {event.to, UndoneEvent{event.id(), event.from, event.to}, messages, event.is_recorded()};
}

Receipt restore_at(int hours, Count messages) {
    return {.time = ago(hours), .messages = messages, .is_proven = true};
}

enum class Witness { log, counters, none };

struct Situation {
    Witness witness = Witness::log;
    std::vector<RemovalEvent> events;
    std::vector<Receipt> receipts = {};
    std::string named = {};
    std::optional<Timestamp> since = {};
    std::vector<RemovalEvent> stored_late = {};  // in the newest backup
};

ChosenEvent choose(const Situation& given) {
    constexpr int backups = 100;
    int hours = 0;
    const auto step_back = [&](Timestamp limit) -> std::optional<FoundRemovals> {
        if (hours == backups || ago(hours) <= limit) {
            return std::nullopt;
        }
        FoundRemovals found;
        std::ranges::copy_if(given.events, std::back_inserter(found.removals),
                             [&](const auto& event) { return event.to == ago(hours); });
        if (hours == 0) {
            std::ranges::copy(given.stored_late, std::back_inserter(found.removals));
        }
        if (given.witness != Witness::log) {
            found.unobserved.push_back({ago(hours + 1), ago(hours), "no log"});
        }
        if (given.witness == Witness::counters) {
            found.unexplained = 0;
        }
        ++hours;
        return found;
    };
    return choose_queue_event({{"/", "q"}, ago(0), given.receipts, step_back},
                              {.names = {}, .event = given.named, .since = given.since});
}

}  // namespace

TEST_CASE("undo chooses the event that the user most likely means") {
    using enum Witness;
    struct Row {
        const char* what;
        Situation given;
        int chosen_age;
        bool has_doubts;
    };
    const std::vector<Row> rows{
        {"the last one", {log, {purge(1), purge(2)}}, 1, false},
        {"even if it is undone", {log, {purge(1), purge(2)}, {undo_of(purge(1))}}, 1, false},
        {"of any age with a log", {log, {purge(90)}}, 90, false},
        {"one that was stored late", {log, {purge(7)}, {}, "", {}, {purge(5)}}, 5, false},
        {"not an older, late one", {log, {purge(2), purge(3)}, {}, "", {}, {purge(5)}}, 2, false},
        {"a named one", {none, {purge(1), purge(90)}, {}, purge(90).id()}, 90, false},
        {"a drop just now", {none, {drop(0, 5)}}, 0, false},
        {"unobserved time follows", {none, {drop(3, 5)}}, 3, true},
        {"counters explain that time", {counters, {consumed(1, 400), drop(3, 5)}}, 3, false},
        {"a consumed backlog has no weight", {none, {drop(0, 5), consumed(1, 400)}}, 0, false},
        {"a consumed backlog by name", {none, {consumed(1, 5)}, {}, drop(1, 5).id()}, 1, false},
        {"--since looks further", {none, {drop(30, 5)}, {}, "", ago(40)}, 30, true},
        {"ten times the size", {none, {drop(0, 5), drop(1, 50)}}, 0, false},
        {"after an empty deletion", {none, {drop(0, 5), recorded(Kind::deletion, 1, 0)}}, 0, false},
        {"a drop after an undo", {none, {drop(0, 5), purge(2)}, {undo_of(purge(2))}}, 2, true},
        {"a day after an undo", {none, {drop(0, 5)}, {undo_of(purge(26))}}, 0, false},
        {"--since after the undo", {none, {drop(0, 5)}, {undo_of(purge(2))}, "", ago(1)}, 0, false},
        {"a restart", {log, {restart(1)}}, 1, false},
        {"a purge before a restart", {log, {restart(1), purge(3)}}, 3, false},
        {"unless it was undone by then",
         {log, {restart(1), purge(3)}, {undo_of(purge(3))}},
         1,
         false},
        {"an interrupted undo of the drop",
         {none, {drop(0, 5), purge(2)}, {undo_of(purge(2)), undo_of(drop(0, 5), {})}},
         0,
         false},
    };
    for (const auto& row : rows) {
        INFO(row.what);
        const auto chosen = choose(row.given);
        CHECK(chosen.event.to == ago(row.chosen_age));
        CHECK(chosen.doubts.empty() != row.has_doubts);
    }
}

TEST_CASE("undo takes a later discard, unless it is routine or trifling") {
    struct Row {
        const char* what;
        std::vector<RemovalEvent> events;
        int chosen_age;
        std::size_t passed_over;
        std::vector<Receipt> receipts = {};
    };
    const std::vector<Row> rows{
        {"a loss by policy", {evicted(0, 10, 0), purge(2, 50'000)}, 0, 0},
        {"a trifle", {evicted(0, 9, 0), purge(2, 500)}, 2, 1},
        {"beside a small purge", {evicted(0, 9, 0), purge(2, 20)}, 0, 0},
        {"beside an old purge", {evicted(0, 1, 0), purge(30, 500)}, 0, 0},
        {"it began before the purge", {evicted(0, 90, 2), purge(1), evicted(2, 90, 2)}, 1, 1},
        {"a poison message", {poisoned(0, 1), poisoned(1, 1), purge(2)}, 2, 1},
        {"poison after an old purge", {poisoned(0, 1), purge(30)}, 30, 1},
        {"after a loss by policy", {poisoned(0, 1), evicted(1, 50, 1)}, 1, 1},
        {"after that purge's undo", {poisoned(0, 1), purge(2)}, 0, 0, {undo_of(purge(2))}},
        {"a crashing consumer", {poisoned(0, 300), purge(1, 500), poisoned(2, 1)}, 0, 0},
        {"the usual failures", {poisoned(0, 300), purge(1, 500), poisoned(2, 200)}, 1, 1},
        {"no known message", {poisoned(0, 0), purge(30)}, 30, 0},
        {"a later purge", {purge(0), evicted(1, 500, 1)}, 0, 0},
    };
    for (const auto& row : rows) {
        INFO(row.what);
        const auto chosen = choose({Witness::log, row.events, row.receipts});
        CHECK(chosen.event.to == ago(row.chosen_age));
        CHECK(chosen.passed_over.size() == row.passed_over);
        CHECK(chosen.doubts.empty());
    }
}

TEST_CASE("an episode is chosen as a whole, by any of its parts") {
    const std::vector events{evicted(0, 1, 3), evicted(1, 2, 3), evicted(3, 40, 3),
                             evicted(5, 800, 5)};
    for (const auto& named : {std::string(), events[0].id(), events[2].id()}) {
        const auto chosen = choose({Witness::log, events, {}, named});
        CHECK(chosen.event.id() == events[0].id());
        CHECK(chosen.event.messages == 43U);
        REQUIRE(chosen.queues.size() == 3);
        CHECK(chosen.queues.front().id() == events[2].id());
        CHECK_FALSE(choose({Witness::none, events, {}, named}).doubts.empty());
    }
    const std::vector failures{poisoned(0, 1), poisoned(20, 2), poisoned(30, 4)};
    CHECK(choose({Witness::log, failures}).event.messages == 3U);
}

TEST_CASE("the list omits a trickle at the delivery limit") {
    const auto listed = [](std::vector<RemovalEvent> events) {
        omit_trickles(events);
        return events.size();
    };
    CHECK(listed({poisoned(0, 1), poisoned(1, 9), poisoned(2, 1), purge(3)}) == 1);
    CHECK(listed({poisoned(0, 10), poisoned(1, 1), poisoned(2, 1)}) == 3);
    CHECK(listed({poisoned(0, 1)}) == 1);
    CHECK(listed({evicted(0, 1, 2), evicted(1, 1, 2), evicted(2, 1, 2)}) == 3);
}

TEST_CASE("undo refuses to choose an unlikely event") {
    using enum Witness;
    const std::vector<std::pair<Situation, std::string>> rows{
        {{log, {}}, "no purge or deletion of queue q in vhost /"},
        {{log, {purge(1)}, {}, "12345678"}, "no event 12345678"},
        {{log, {purge(3)}, {}, "", ago(2)}, " since "},
        {{counters, {drop(24, 5)}}, "no purge or deletion"},
        {{none, {consumed(1, 400)}}, "no purge or deletion"},
        {{none, {drop(24, 5)}}, "would have left no record"},
        {{none, {drop(0, 5), drop(1, 51)}}, "you may mean the drop"},
        {{none, {drop(0, 500), purge(1, 1)}}, "you may mean the purge"},
        {{none, {drop(0, 500), purge(1, {})}}, "you may mean the purge"},
        {{none, {drop(0, 5)}, {undo_of(purge(2))}}, "add --event " + drop(0, 5).id()},
    };
    for (const auto& row : rows) {
        CHECK_THROWS_WITH(choose(row.first), Catch::Contains(row.second));
    }
}

TEST_CASE("receipts show whether an event is undone, and what may have been delivered") {
    auto widened = drop(2, 5);
    widened.from = ago(9);
    struct Row {
        const char* what;
        RemovalEvent event;
        std::vector<Receipt> receipts;
        bool is_undone;
        Count restored;
        Count restored_by_others;
    };
    const std::vector<Row> rows{
        {"no receipt", purge(2), {}, false, 0, 0},
        {"its undo", purge(2), {undo_of(purge(2))}, true, 5, 0},
        {"an interrupted repeat",
         purge(2),
         {undo_of(purge(2)), undo_of(purge(2), {})},
         false,
         {},
         0},
        {"backups were deleted", widened, {undo_of(drop(4, 5))}, true, 5, 0},
        {"an adjacent drop", drop(2, 5), {undo_of(drop(1, 5))}, false, 5, 5},
        {"an earlier restore", purge(2), {restore_at(3, {})}, false, 0, 0},
        {"later restores", purge(2), {restore_at(1, 3), restore_at(0, 4)}, false, 7, 7},
        {"an interrupted restore", purge(2), {restore_at(1, {})}, false, {}, {}},
        {"another exact undo", purge(2), {undo_of(purge(1))}, false, 0, 0},
        {"an exact undo after a drop", drop(2, 5), {undo_of(purge(1))}, false, 5, 5},
        {"an inexact undo", purge(2), {undo_of(drop(0, 5))}, false, 5, 5},
    };
    for (const auto& row : rows) {
        INFO(row.what);
        CHECK(find_undo(row.receipts, row.event).has_value() == row.is_undone);
        CHECK(restored_since(row.event, row.receipts, OwnAttempts::count) == row.restored);
        CHECK(restored_since(row.event, row.receipts, OwnAttempts::ignore) ==
              row.restored_by_others);
    }
}

TEST_CASE("undo compares with the live queue only if that may have the messages") {
    CHECK_FALSE(may_be_in_queue(purge(1), 0));
    CHECK(may_be_in_queue(purge(1), 1));
    CHECK(may_be_in_queue(purge(1), std::nullopt));
    CHECK(may_be_in_queue(drop(1, 5), 0));
}

TEST_CASE("a repeated undo is as exact as the first one was") {
    const QueueResult whole{.queue = {}};
    const QueueResult with_gap{.queue = {}, .gaps = {{ago(2), ago(1), "expired"}}};
    auto receipt = undo_of(purge(1));
    CHECK(gaps_of_earlier_undo(receipt, purge(1), with_gap).empty());
    CHECK(gaps_of_earlier_undo(receipt, drop(1, 5), with_gap).at(0).cause == "expired");
    receipt.is_proven = false;
    CHECK_THAT(gaps_of_earlier_undo(receipt, purge(1), whole).at(0).cause,
               Catch::Contains("--again"));
}

TEST_CASE("only an undo that may deliver the wrong messages is a guess") {
    auto stream = inferred(Kind::deletion, 1, 5);
    stream.type = QueueType::stream;
    for (const auto& event : {purge(1), inferred(Kind::purge, 1, 5), stream}) {
        CHECK_FALSE(is_guess(event, {}));
        CHECK(is_guess(event, {{ago(1), ago(0), "no log"}}));
    }
    for (const auto& event : {drop(1, 5), purge(1, {}), inferred(Kind::deletion, 1, 5)}) {
        CHECK(is_guess(event, {}));
    }
    CHECK_FALSE(is_guess(inferred(Kind::deletion, 1, 0), {}));
}

TEST_CASE("the list of events omits what happens all day") {
    auto transient = drop(1, 50);
    transient.may_be_transient = true;
    CHECK(is_worth_listing(drop(1, 10), true));
    CHECK_FALSE(is_worth_listing(drop(1, 9), true));
    CHECK_FALSE(is_worth_listing(consumed(1, 400), true));
    CHECK_FALSE(is_worth_listing(transient, true));
    CHECK(is_worth_listing(purge(1, 1), false));
    CHECK(is_worth_listing(recorded(Kind::deletion, 1, 0), true));
    CHECK_FALSE(is_worth_listing(recorded(Kind::deletion, 1, 0), false));
}

TEST_CASE("an inferred deletion precedes the events of the queue that replaced it") {
    std::vector events{inferred(Kind::deletion, 0, 5), purge(1)};
    events.front().from = ago(2);
    sort_last_first(events, true);
    CHECK(events.front().kind == Kind::purge);
    sort_last_first(events, false);
    CHECK(events.front().kind == Kind::deletion);
}

}  // namespace undo_rules_cases
