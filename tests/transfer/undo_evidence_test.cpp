// What `undo` concludes from counters, from a log with a hole, and from the live broker, as tables.
#include "sidecar/transfer/target/queue_audit.hpp"
#include "sidecar/undo/events/backlog_estimate.hpp"
#include "sidecar/undo/events/log_holes.hpp"
#include "sidecar/undo/events/traffic.hpp"
#include "sidecar/undo/plan/live_check.hpp"

#include <catch2/catch.hpp>

namespace undo_evidence_cases {
namespace {

using namespace hot_backup;
using namespace std::chrono_literals;
using Count = std::optional<std::uint64_t>;

const QueueName queue{"/", "q"};
constexpr std::uint64_t backup_ms = 1'800'000'000'000;
constexpr Timestamp backup_time{std::chrono::milliseconds(backup_ms)};
constexpr Outflow still{0, 0};
constexpr Outflow flowing{backup_ms + 1000, 0};

NodeFlow node_with(const OwnFlow& own, const ChannelFlow& channels) {
    return {1, {{queue, channels}}, {{queue, own}}};
}

// The queue had 400 messages in the earlier backup.
QueueTraffic traffic_until(const NodeFlow& node, std::chrono::minutes elapsed = 60min) {
    const BackupFlow earlier{{"a", node_with({1, 400, 400}, {400, 0})}};
    const BackupFlow later{{"a", node}};
    return traffic_between({earlier, backup_time}, {later, backup_time + elapsed}, queue);
}

}  // namespace

TEST_CASE("counters tell a purge from the work of consumers, or prove neither") {
    enum Verdict { purged, consumed, unknown };
    struct Row {
        const char* what;
        OwnFlow own;
        ChannelFlow channels;
        Verdict verdict;
        Count unexplained;
    };
    const std::vector<Row> rows{
        {"an idle queue", {1, 400, 0, still}, {400, 0}, purged, 400},
        {"arrivals after the purge", {1, 450, 50, still}, {450, 0}, purged, 400},
        {"arrivals before it", {1, 450, 0, still}, {450, 0}, purged, 450},
        {"consumers long before", {1, 400, 0, Outflow{backup_ms - 151'000}}, {400, 0}, purged, 400},
        {"or just before", {1, 400, 0, Outflow{backup_ms - 149'000}}, {400, 0}, unknown, 400},
        {"the rate was not read", {1, 400, 0}, {400, 0}, unknown, 400},
        {"a purge after the reading", {1, 400, 400, still}, {400, 0}, unknown, 0},
        {"acknowledged after it", {1, 405, 5, Outflow{0, 5}}, {405, 0}, unknown, 400},
        {"a TTL, a limit or MQTT", {1, 400, 0, flowing}, {400, 0}, unknown, 400},
        {"declared again", {2, 400, 0, still}, {800, 400}, unknown, {}},
        {"all consumed", {1, 900, 0, flowing}, {900, 900}, consumed, 0},
        {"a few rejected", {1, 900, 0, flowing}, {900, 860}, consumed, 40},
        {"too many are missing", {1, 900, 0, flowing}, {900, 859}, unknown, 41},
        {"others consumed after a purge", {1, 800, 0, flowing}, {800, 400}, unknown, 400},
        {"without acknowledgements", {1, 400, 0, flowing}, {900, 900}, consumed, 0},
        {"the same after a purge", {1, 400, 0, flowing}, {800, 400}, unknown, 400},
        {"and with dead letters", {1, 400, 0, flowing}, {400, 900}, unknown, {}},
        {"statistics were reset", {1, 400, 0, flowing}, {0, 400}, unknown, {}},
    };
    for (const auto& row : rows) {
        INFO(row.what);
        const auto traffic = traffic_until(node_with(row.own, row.channels));
        const VanishedBacklog backlog{400, 400, row.own.messages};
        CHECK(proves_purge(traffic, backlog) == (row.verdict == purged));
        CHECK(shows_consumption(traffic, backlog) == (row.verdict == consumed));
        CHECK(unexplained_departures(traffic) == row.unexplained);
    }
    INFO("a rate of zero says nothing about the time before the last 70 minutes");
    CHECK_FALSE(
        proves_purge(traffic_until(node_with({1, 400, 0, still}, {}), 70min), {400, 400, 0}));
}

TEST_CASE("the channels of all nodes count, unless one has restarted or is missing") {
    const BackupFlow earlier{{"a", {1, {{queue, {400, 0}}}}}, {"b", {2}}};
    BackupFlow later{{"a", {1, {{queue, {500, 100}}}}}, {"b", {2, {{queue, {0, 390}}}}}};
    const auto traffic = [&] { return traffic_between({earlier, {}}, {later, {}}, queue); };
    CHECK(traffic().channels == ChannelFlow{100, 490});
    CHECK(shows_consumption(traffic(), {400, 400, 10, true}));
    CHECK_FALSE(shows_consumption(traffic(), {400, 400, 10, false}));
    later.at("b").run = 3;
    CHECK_FALSE(traffic().channels);
    later.erase("b");
    CHECK_FALSE(traffic().channels);
}

TEST_CASE("counters are stored and read back") {
    auto flow = node_with({1, 2, 3, Outflow{4, 5}}, {6, 7});
    flow.own[{"a\n", "\"b"}] = {8, 9, 10};
    const auto content = format_flow(flow);
    CHECK(parse_flow(content + "{\"future\":1}\n") == flow);
    flow.own[{"/", "\xff"}] = {};
    CHECK(format_flow(flow) == content);
    for (const auto* invalid : {"{", R"({"run":-1})", R"({"consumed":1})"}) {
        CHECK_THROWS_AS(parse_flow(invalid), Error);
    }
}

TEST_CASE("after a hole, only the messages that are known to be gone are left out") {
    struct Row {
        const char* what;
        ChannelFlow in_hole;
        std::uint64_t consumed_later;
        bool has_priorities;
        std::size_t remaining;
    };
    // The backup has 200 messages, and 1,000 publications survive.
    const std::vector<Row> rows{
        {"nothing is known", {5000, 0}, 0, false, 1200},
        {"emptied in the hole", {5000, 5200}, 0, false, 1000},
        {"and a slow consumer", {5000, 5200}, 20, false, 1000},
        {"and a faster one", {5000, 5200}, 600, false, 500},
        {"and one that caught up", {5000, 5200}, 1000, false, 0},
        {"the backlog spans the hole", {5000, 1000}, 600, false, 1000},
        {"only the log shows consumers", {5000, 0}, 300, false, 1000},
        {"priorities may overtake", {5000, 1000}, 600, true, 1200},
        {"unless the queue was empty", {5000, 5200}, 600, true, 1000},
    };
    for (const auto& row : rows) {
        INFO(row.what);
        BacklogEstimate estimate;
        for (std::uint64_t index = 0; index < 1200; ++index) {
            if (index == 200) {
                estimate.add_unknown(row.in_hole.published);
                estimate.consume(row.in_hole.consumed);
            }
            estimate.add(index);
        }
        estimate.consume(row.consumed_later);
        if (row.has_priorities) {
            estimate.note_priorities();
        }
        const auto remaining = estimate.remaining();
        CHECK(remaining.size() == row.remaining);
        CHECK((remaining.empty() || remaining.front() == 1200 - row.remaining));
        estimate.purge();
        CHECK(estimate.remaining().empty());
    }
    CHECK(traffic_in_hole({900, 700}, {{100, 20}, 1}) == ChannelFlow{800, 680});
    CHECK_FALSE(traffic_in_hole({900, 700}, {{100, 20}, 2}));
    CHECK_FALSE(traffic_in_hole({0, 700}, {{100, 20}, 1}));
}

TEST_CASE("the live check wants the queue and its bindings") {
    const auto queue_alone = [](bool auto_delete) {
        return DefinitionSet{{queue_key(queue), {Json{{"auto_delete", auto_delete}}, {}}}};
    };
    auto bound = queue_alone(false);
    bound[{Category::bindings, "/", "x to q"}].text = {
        {"source", "x"}, {"destination", "q"}, {"destination_type", "queue"}};
    const ExpectedQueue revived{queue, true, true};
    CHECK(find_live_defects({revived}, bound, bound).empty());
    CHECK_THAT(find_live_defects({revived}, bound, {}).at(queue), Catch::Contains("was deleted"));
    CHECK_THAT(find_live_defects({revived}, bound, queue_alone(false)).at(queue),
               Catch::Contains("exchange x"));
    CHECK(find_live_defects({{queue, false, true}}, bound, queue_alone(false)).empty());
    CHECK(find_live_defects({revived}, queue_alone(true), {}).empty());
    CHECK(find_live_defects({{queue, true, false}}, queue_alone(true), {}).size() == 1);
}

TEST_CASE("other clients' traffic suggests an eviction only in a full queue") {
    const auto may_have_evicted = [](std::uint64_t delivered, std::uint64_t afterwards) {
        const Occupancy before{.consumers = 1, .limits = {.max_length = 100}};
        auto after = before;
        after.messages = after.bytes = afterwards;
        return compare_counts(before, {.messages = delivered}, after).may_have_evicted;
    };
    CHECK_FALSE(may_have_evicted(50, 10));
    CHECK_FALSE(may_have_evicted(50, 99));
    CHECK_FALSE(may_have_evicted(100, 100));
    CHECK(may_have_evicted(50, 100));
    CHECK(may_have_evicted(150, 100));
}

}  // namespace undo_evidence_cases
