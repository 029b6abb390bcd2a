// The tap's slicer and audit, on failures that a test cannot make a broker produce on demand.
#include "tests/message_log/memory_spool.hpp"

#include <catch2/catch.hpp>

namespace tap_slicer_cases {
namespace {

using namespace spool_files;

constexpr char fresh = 1;
constexpr char ended = 2;

// Writes the records of the queue "q". Its first backup is at second 10.
struct Tap : MemorySpool {
    std::uint64_t file = 1;
    std::uint64_t run = 0;
    std::uint64_t count = 0;
    std::int64_t opened = 0;

    Tap() {
        start(1, false);
        open(2);
        REQUIRE(slice(10).empty());
    }

    std::string& bytes() { return directory.files[spool.taps[file] = std::to_string(file)]; }
    static std::string at(std::int64_t time) {
        return to_big_endian(static_cast<std::uint64_t>(time) * 1'000'000, 8);
    }
    std::string head(char type, std::int64_t time) const {
        return type + to_big_endian(run, 8) + to_big_endian(count, 8) + at(time) + at(0);
    }

    void start(std::int64_t time, bool continuous) {
        bytes() += framed('\3' + at(time) + static_cast<char>(continuous));
    }
    void stop(std::int64_t time) {
        mark(time, fresh | ended);
        bytes() += framed('\4' + at(time));
        ++file;
    }
    void mark(std::int64_t time, char flags = fresh) {
        bytes() += framed(head(2, time) + at(opened) + flags + to_big_endian(1, 2) + "/q");
    }
    void open(std::int64_t time, char flags = fresh) {
        ++run;
        count = 0;
        opened = time;
        mark(time, flags);
    }
    void publish(std::int64_t time, char body) {
        mark(time);
        ++count;
        bytes() += framed(head(1, time) + body);
    }

    // Of one message, after a mark at `marked`.
    void inventory(char kind, std::int64_t time, std::int64_t marked, char flags = fresh) {
        mark(marked, flags);
        const auto one = to_big_endian(1, 8);
        const std::string zero(8, '\0');
        bytes() += framed('\6' + to_big_endian(run, 8) + zero + at(time) + kind + one + zero + one +
                          one + zero + one + zero);
    }

    // The bodies, then the gaps.
    std::string slice(std::int64_t instant, bool releases = true) {
        mark(instant + 3);
        ++file;
        back_up(slice_taps, instant, releases);
        std::string text;
        for_each_entry([&](std::string_view entry) { text += parse_tapped_message(entry).term; });
        return text + gaps_text(table.gaps);
    }
};

}  // namespace

TEST_CASE("tapped messages after the instant stay in the spool for the next slice") {
    Tap tap;
    tap.publish(15, 'a');
    tap.publish(21, 'b');
    CHECK(tap.slice(20) == "a");
    tap.publish(25, 'c');
    SECTION("and come once") {
        CHECK(tap.slice(30) == "bc");
        CHECK(tap.directory.files.empty());
    }
    SECTION("or again, if that backup did not release them") {
        CHECK(tap.slice(30, false) == "bc");
        CHECK(tap.slice(40) == "bc");
    }
    SECTION("or their loss is a gap") {
        tap.spool.taps.erase(2);
        CHECK(tap.slice(30) == "c[* 20-26]");
    }
}

TEST_CASE("a purge is in one slice, and a deletion only once the queue has exited") {
    Tap tap;
    const auto removals = [&](std::int64_t instant) {
        tap.slice(instant);
        return tap.table.logs.at(0).removals.size();
    };
    tap.inventory(0, 12, 12);
    tap.inventory(2, 13, 13);
    tap.inventory(1, 21, 21);
    CHECK(removals(20) == 0);
    CHECK_FALSE(tap.table.logs.at(0).backlog.empty());
    tap.inventory(1, 21, 25);
    CHECK(removals(30) == 1);
    tap.inventory(1, 21, 35);
    tap.inventory(2, 39, 39);
    CHECK(removals(40) == 0);
    tap.inventory(2, 39, 46, fresh | ended);
    CHECK(removals(50) == 1);
}

TEST_CASE("dropped messages are a gap, even if none follows them") {
    Tap tap;
    tap.publish(14, 'a');
    tap.count += 3;
    tap.publish(16, 'b');
    tap.publish(19, 'c');
    ++tap.count;
    CHECK(tap.slice(20) == "abc[q 14-16][q 19-23]");
    CHECK(tap.faults.at(0).cause.ends_with("dropped: 3)"));
    CHECK(tap.slice(30) == "[q 19-23]");
    CHECK(tap.faults.empty());
    CHECK(tap.slice(40).empty());
}

TEST_CASE("a restart is a gap unless it was clean and the node never ran without the log") {
    const auto [is_clean, continuous, expected] = GENERATE(table<bool, bool, std::string>(
        {{true, true, "ab"}, {true, false, "ab[* 16-18]"}, {false, true, "ab[* 14-18][q 15-18]"}}));
    Tap tap;
    tap.publish(15, 'a');
    if (is_clean) {
        tap.stop(16);
    }
    tap.start(18, continuous);
    tap.open(19);
    tap.publish(19, 'b');
    CHECK(tap.slice(20) == expected);
}

TEST_CASE("a tap that was removed, and a writer that does not respond, are gaps") {
    Tap tap;
    tap.publish(15, 'a');
    tap.open(21, 0);
    CHECK(tap.slice(20) == "a[q 10-21][q 15-25]");
    tap.back_up(slice_taps, 30);
    CHECK(gaps_text(tap.faults) == "[* 20-35]");
}

TEST_CASE("every truncation and every changed byte of a tap file is a gap") {
    const bool truncates = GENERATE(true, false);
    for (std::size_t offset = 0, size = 1; offset < size; ++offset) {
        Tap tap;
        tap.publish(15, 'a');
        tap.publish(16, 'b');
        size = tap.bytes().size();
        tap.bytes()[offset] ^= 1;
        tap.bytes().resize(truncates ? offset : size);
        ++tap.file;
        CAPTURE(offset);
        CHECK(tap.slice(20).ends_with("-23]"));
    }
}

}  // namespace tap_slicer_cases
