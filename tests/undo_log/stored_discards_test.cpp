// Discards from the spool to their events: the window, the bounds of a backup, and the joining of
// the members' records.
#include "sidecar/undo/events/discard_records.hpp"
#include "tests/undo_log/disk_spool.hpp"

#include <catch2/catch.hpp>

namespace stored_discards_cases {
namespace {

using namespace undo_spools;

// The message with key N is discarded in second `offset` + N.
DiscardRecord record(const std::string& member, int first, int end, int offset = 0) {
    const KeyRange keys{static_cast<std::uint64_t>(first), static_cast<std::uint64_t>(end)};
    const LoggedRemoval removal{.queue = {"/", "q"},
                                .is_quorum = true,
                                .time = second(offset + std::max(first, end - 1)),
                                .log = member,
                                .position = keys.end,
                                .messages = keys.end - keys.first,
                                .discard = Discard{.first = second(offset + first)}};
    return {removal, {{0, member, 0}}, {keys}};
}

std::string joined(const std::vector<DiscardRecord>& records,
                   const std::vector<DiscardRecord>& earlier = {}) {
    std::string text;
    for (const auto& one : join_discard_records(records, earlier)) {
        text += '[' + std::to_string(one.removal.messages) + ':';
        for (const auto& range : one.keys) {
            for (auto key = range.first; key < range.end; ++key) {
                text += std::to_string(key);
            }
        }
        text += one.removal.discard->cut_off + ']';
    }
    return text;
}

void write(const DiskSpool& spool, const DiscardRecord& one) {
    auto file = encode_removal_head({.removal = one.removal, .keys = one.keys});
    for (auto key = one.keys.front().first; key < one.keys.front().end; ++key) {
        file += encode_undo_entry({key, {}, std::string(1000, 'x')});
    }
    append_to(spool.directory + '/' + one.removal.id() + std::string(removal_suffix), file);
}

}  // namespace

TEST_CASE("a window opens only if the queue may lose more") {
    const DeadLetterRoute route{"dead"};
    CHECK(opens_discard_window({}, {.max_length = 0}));
    CHECK(opens_discard_window({.max_bytes = 9}, {.max_bytes = 8}));
    CHECK(opens_discard_window({.max_length = 1}, {.ttl = 5}));
    CHECK(opens_discard_window({.dead_letters = route}, {}));
    CHECK_FALSE(opens_discard_window({.ttl = 5}, {.ttl = 5, .dead_letters = route}));
    CHECK_FALSE(opens_discard_window({.max_length = 1, .ttl = 5}, {.max_length = 2}));
    CHECK(discard_window({.ttl = 60'000}) == std::chrono::minutes(61));
    CHECK(discard_window({.ttl = UINT64_MAX}) == std::chrono::hours(24));
}

TEST_CASE("an undo table keeps discards and expiries") {
    const Discard discard{Discard::Cause::ttl,     second(1), second(2), 0, {},
                          DeadLetterRoute{"", ""}, "full",    3};
    UndoTable table{second(1)};
    table.removals.push_back({.queue = {"/", "q"}, .discard = discard});
    table.removals.push_back({.queue = {"/", "q"}, .is_deletion = true, .is_expiry = true});
    const auto bytes = encode_undo_table(table);
    const auto read = parse_undo_table(bytes).removals;
    CHECK(read.at(0).discard == discard);
    CHECK((read.at(1).is_deletion && read.at(1).is_expiry && !read.at(1).discard));
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        CHECK_THROWS_AS(parse_undo_table(bytes.substr(0, size)), Error);
    }
}

TEST_CASE("each discarded message is in one event, however the members divide them") {
    CHECK(joined({record("a", 1, 4), record("a", 4, 8), record("b", 1, 6), record("c", 2, 9)}) ==
          "[8:12345678]");
    INFO("a member lags across a backup");
    CHECK(joined({record("a", 4, 6), record("b", 1, 6)}, {record("a", 1, 4)}) == "[2:45]");
    CHECK(joined({record("b", 1, 4)}, {record("a", 1, 4)}).empty());
    CHECK(joined({record("b", 1, 6)}, {record("a", 2, 4)}) == "[3:145]");
    INFO("a queue that was declared again, or a classic one that has restarted, reuses its keys");
    CHECK(joined({record("a", 1, 3), record("b", 1, 3, 10)}) == "[2:12][2:12]");
    std::vector runs{record("1", 1, 3), record("2", 1, 3)};
    for (auto& run : runs) {
        run.removal.is_quorum = false;
    }
    CHECK(joined(runs) == "[2:12][2:12]");
    CHECK(joined(runs, runs).empty());
}

TEST_CASE("a record that was cut off counts, unless another member has everything") {
    auto failed = record("a", 3, 3);
    failed.removal.discard->cut_off = "!";
    CHECK(joined({record("a", 1, 3), failed}) == "[2:12!]");
    CHECK(joined({failed, record("b", 1, 5)}) == "[4:1234]");
}

TEST_CASE("discards get bounded room in a backup, after the purges") {
    const DiskSpool spool;
    auto poison = record("a", 2, 4);
    poison.removal.discard->cause = Discard::Cause::delivery_limit;
    auto purge = record("c", 2, 8);
    purge.removal.discard.reset();
    for (const auto& one : {poison, record("b", 2, 8), purge}) {
        write(spool, one);
    }
    UndoSeal seal{second(9), second(10), second(11)};
    seal.window_bytes = 3500;
    std::uint64_t stored = 0;
    const auto slice = [&] {
        stored = 0;
        return slice_undo_log(LiveSpool(spool.directory, second(1)).contents(), seal,
                              [&](std::size_t, std::string_view bytes) { stored += bytes.size(); });
    };
    const auto removals = slice().table.removals;
    REQUIRE(removals.size() == 3);
    CHECK_FALSE(removals[0].discard);
    CHECK_THAT(removals[1].discard->cut_off, Catch::Contains("more than one backup stores"));
    CHECK(removals[2].discard == poison.removal.discard);
    CHECK(stored / 1000 == 6 + 3 + 2);

    seal.has_room = [&](std::uint64_t bytes) { return stored + bytes <= 9000; };
    const auto tight = slice();
    CHECK(tight.cursor.stored == std::set{purge.removal.id()});
    CHECK(tight.deferred.size() == 2);
}

}  // namespace stored_discards_cases
