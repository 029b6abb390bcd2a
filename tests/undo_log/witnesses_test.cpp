// The rules that combine the findings of several logs.
#include "sidecar/undo/events/witnesses.hpp"
#include "tests/message_log/memory_spool.hpp"

#include <catch2/catch.hpp>

namespace witnesses_cases {
namespace {

using namespace hot_backup;
using spool_files::second;

// A purge of ten messages, of which this witness has some.
RemovalEvent purge_at(std::int64_t time, QueueType type, std::uint64_t found) {
    const auto locate = [found] {
        RemovedMessages removed;
        removed.count = found;
        removed.result.gaps.resize(found == 10 ? 0 : 1);
        return removed;
    };
    return {.kind = RemovalEvent::Kind::purge,
            .name = {"/", "q"},
            .type = type,
            .from = second(time),
            .to = second(time),
            .messages = 10,
            .locate = locate};
}

}  // namespace

TEST_CASE("a time is unobserved only if no witness has seen it") {
    const std::vector<ResultGap> down{{second(1), second(5), "down"}};
    CHECK(common_gaps(down, {}).empty());
    CHECK(common_gaps(down, {{second(6), second(9), ""}}).empty());
    const auto common = common_gaps(down, {{second(3), second(3), ""}});
    REQUIRE(common.size() == 1);
    CHECK(common.front().from == second(3));
    CHECK(common.front().to == second(3));
}

TEST_CASE("an event of two witnesses is one, with the better messages") {
    const auto [first, other, best] = GENERATE(table<unsigned, unsigned, unsigned>(
        {{10, 4, 10}, {4, 10, 10}, {12, 10, 10}, {4, 7, 7}, {7, 4, 7}}));
    std::vector known{purge_at(1, QueueType::classic, first)};
    const auto id = known.front().id();
    merge_events(known, {purge_at(2, QueueType::classic, other)});
    REQUIRE(known.size() == 1);
    CHECK(known.front().id() == id);
    CHECK(known.front().locate().count == best);
}

TEST_CASE("similar events stay apart") {
    const auto type = GENERATE(QueueType::classic, QueueType::quorum);
    std::vector known{purge_at(1, type, 10)};
    merge_events(known, {purge_at(1, type, 10), purge_at(2, type, 10), purge_at(60, type, 10)});
    CHECK(known.size() == 3);
}

}  // namespace witnesses_cases
