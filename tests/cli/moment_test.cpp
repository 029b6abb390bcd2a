// Moments as people write them, and what nobody means.
#include "sidecar/base/moment.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/time_zone.hpp"
#include "tests/harness/time_zone.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace moment_cases {

using namespace hot_backup;
using Catch::Contains;

namespace {

constexpr const char* berlin = "CET-1CEST,M3.5.0,M10.5.0/3";

Timestamp at(const std::string& text) {
    return parse_timestamp(text).value();
}

// What is wrong with the text, and what its hint says.
std::string refuse(const std::string& text, Timestamp now) {
    try {
        return "is taken for " + to_text(parse_moment(text, now));
    } catch (const Error& error) {
        CHECK(error.code() == ErrorCode::usage);
        CHECK_FALSE(error.hint().empty());
        return std::string(error.what()) + " / " + error.hint();
    }
}

}  // namespace

TEST_CASE("a moment is written as people say it") {
    const harness::TimeZone zone(berlin);
    const auto now = at("2026-12-18T14:30:00Z");  // 15:30 in Berlin
    struct Row {
        const char* text;
        const char* time;
    };
    const auto row = GENERATE(values<Row>({
        {"2026-12-18 14:05", "2026-12-18T13:05:00Z"},
        {"2026-12-18T14:05", "2026-12-18T13:05:00Z"},
        {"2026-12-18  14:05:07", "2026-12-18T13:05:07Z"},
        {"2026-07-01 14:05", "2026-07-01T12:05:00Z"},
        {"2026-12-18T14:05:07.25Z", "2026-12-18T14:05:07.25Z"},
        {"2026-12-18 14:05 UTC", "2026-12-18T14:05:00Z"},
        {"2026-12-18T14:05:00+05:45", "2026-12-18T08:20:00Z"},
        {"2026-12-18 05:05 -0330", "2026-12-18T08:35:00Z"},
        {"2026-12-18 14:05 +01", "2026-12-18T13:05:00Z"},
        {"14:05", "2026-12-18T13:05:00Z"},
        {" 9:05:30 ", "2026-12-18T08:05:30Z"},
        {"14:05Z", "2026-12-18T14:05:00Z"},
        {"today 14:05", "2026-12-18T13:05:00Z"},
        {"Yesterday 23:05", "2026-12-17T22:05:00Z"},
        {"2 hours ago", "2026-12-18T12:30:00Z"},
        {"1 Hour ago", "2026-12-18T13:30:00Z"},
        {"90min ago", "2026-12-18T13:00:00Z"},
        {"1.5 minutes ago", "2026-12-18T14:28:30Z"},
        {"3 days ago", "2026-12-15T14:30:00Z"},
        {"now", "2026-12-18T14:30:00Z"},
        {"an hour ago", "2026-12-18T13:30:00Z"},
        {"1h30m ago", "2026-12-18T13:00:00Z"},
        {"1 week ago", "2026-12-11T14:30:00Z"},
        {"yesterday", "2026-12-16T23:00:00Z"},
        {"2026-12-18", "2026-12-17T23:00:00Z"},
        {"2026-12-18 UTC", "2026-12-18T00:00:00Z"},
        {"yesterday 3:45pm", "2026-12-17T14:45:00Z"},
        {"3 PM", "2026-12-18T14:00:00Z"},
        {"12am", "2026-12-17T23:00:00Z"},
        {"12:10pm", "2026-12-18T11:10:00Z"},
        {"@1797602700", "2026-12-18T14:05:00Z"},
        {"20261218T140500Z", "2026-12-18T14:05:00Z"},
        {"Fri Dec 18 14:05:00 UTC 2026", "2026-12-18T14:05:00Z"},
        {"Tue Dec  8 02:05:00 PM CET 2026", "2026-12-08T13:05:00Z"},
        {"Fri 18 Dec 14:05:00 GMT 2026", "2026-12-18T14:05:00Z"},
        {"Fri, 18 Dec 2026 14:05:00 +0100", "2026-12-18T13:05:00Z"},
        {"2026-10-25 02:30 CEST", "2026-10-25T00:30:00Z"},
        {"2026-10-25 02:30 CET", "2026-10-25T01:30:00Z"},
        {"2026-07-01 08:00 America/New_York", "2026-07-01T12:00:00Z"},
        {"8:00 America/New_York", "2026-12-18T13:00:00Z"},
        {"2026-09-06 America/Santiago", "2026-09-06T04:00:00Z"},
    }));
    CAPTURE(row.text);
    CHECK(to_text(parse_moment(row.text, now)) == to_text(at(row.time)));
}

TEST_CASE("what is no moment is refused with the right ways to write one") {
    const harness::TimeZone zone(berlin);
    const auto now = at("2026-12-18T14:30:00Z");
    for (const std::string text :
         {"", "14", "13pm", "0am", "UTC", "@", "@1797602700000", "yesterday noon",
          "2026-13-18 14:05", "2026-02-30 14:05", "24:00", "14:60", "14.05", "2 moons ago",
          "hours ago", "2026-12-18 14:05 +25:00", "9999999999 days ago", "20261218T140500",
          "14:05\n"}) {
        CAPTURE(text);
        CHECK_THAT(refuse(text, now),
                   Contains("invalid time \"" + text + "\" / Use a form such as"));
    }
    CHECK_THAT(refuse(std::string(100'000, '1'), now), Contains("100 characters"));
    CHECK_THAT(refuse("20261218T140500.000Z", now), Contains("it is a backup ID"));
    CHECK_THAT(refuse("2026-07-01 14:05 CET", now), Contains("CET is not the local time zone"));
    CHECK_THAT(refuse("14:05 Europe/Atlantis", now), Contains("unknown time zone"));
    CHECK_THAT(refuse("2026-11-01 01:30 America/New_York", now), Contains("-04:00 for the first"));
    CHECK(moment_text(now) == "2026-12-18 15:30:00 +01:00");
}

TEST_CASE("random sequences of the grammar's words give a time or a usage error") {
    const harness::TimeZone zone(berlin);
    const auto now = at("2026-12-18T14:30:00Z");
    const std::vector<std::string> words{
        "2026-12-18", "0000-1-1", "9999-99-99", "yesterday",  "14:05",       "12",   "pm", "T",
        "Z",          "+01",      "CET",        "Asia/Tokyo", "Dec",         "2026", "@",  "ago",
        "an",         "h",        ".",          "\xff",       "99999999999", " ",    " ",  " "};
    std::mt19937 random(20261228);
    int accepted = 0;
    for (int round = 0; round < 500; ++round) {
        std::string text;
        for (auto count = 1 + random() % 5; count > 0; --count) {
            text += words[random() % words.size()];
        }
        CAPTURE(text);
        try {
            const auto time = parse_time(text, now);
            REQUIRE(time.time_since_epoch() > -std::chrono::years{2000});
            ++accepted;
        } catch (const Error& error) {
            REQUIRE(error.code() == ErrorCode::usage);
        }
    }
    CHECK(accepted > 5);
}

TEST_CASE("a moment to come is refused") {
    const harness::TimeZone zone(berlin);
    const auto now = at("2026-12-18T14:30:00Z");
    CHECK_THAT(refuse("15:31", now),
               Contains("in the future; the current time is 2026-12-18 15:30:00 +01:00") &&
                   Contains("\"yesterday"));
    CHECK_THAT(refuse("2027-12-18 14:05", now), Contains("in the future"));
    CHECK(parse_moment("15:30", now) == now);
}

TEST_CASE("an hour that clocks left out, or went through twice, is no moment by itself") {
    const harness::TimeZone zone(berlin);
    const auto now = at("2026-12-18T14:30:00Z");
    CHECK_THAT(refuse("2026-03-29 02:30", now), Contains("was skipped"));
    CHECK_THAT(refuse("2026-10-25 02:30", now), Contains("occurred twice") &&
                                                    Contains("+02:00 for the first") &&
                                                    Contains("+01:00 for the second"));
    CHECK(parse_moment("2026-10-25 02:30 +02:00", now) == at("2026-10-25T00:30:00Z"));
    CHECK(parse_moment("2026-03-29 01:59", now) == at("2026-03-29T00:59:00Z"));
    CHECK(parse_moment("2026-03-29 03:00", now) == at("2026-03-29T01:00:00Z"));
    CHECK(parse_moment("2026-10-25 03:00", now) == at("2026-10-25T02:00:00Z"));
}

TEST_CASE("a moment is printed as it can be typed again") {
    for (const char* name : {berlin, "UTC0", "NST3:30"}) {
        const harness::TimeZone zone(name);
        const auto time = at("2026-12-18T14:05:09Z");
        CHECK(parse_moment(moment_text(time), at("2026-12-24T00:00:00Z")) == time);
        // As in JSON, on the page, in rabbitmqctl, and as ages.
        for (const std::string& text : std::vector<std::string>{
                 to_text(time), "2026-12-18 15:05:09 UTC+01:00", "2026-12-18 10:35:09 UTC-03:30",
                 "2026-12-18 14:05:09 UTC", "125m", "2 h 5 min", "2 h 5 min ago"}) {
            CHECK(parse_moment(text, time + std::chrono::minutes(125)) == time);
        }
    }
    const harness::TimeZone zone("NST3:30");
    CHECK(moment_text(at("2026-12-18T14:05:09Z")) == "2026-12-18 10:35:09 -03:30");
    using namespace std::chrono_literals;
    CHECK(span_text(42100ms) == "42.1 s");
    CHECK(span_text(185s) == "3 min 5 s");
    CHECK(span_text(7500s) == "2 h 5 min");
    CHECK(span_text(76h) == "3 d 4 h");
}

TEST_CASE("a named zone has the offsets and abbreviations that the C library gives it") {
    using namespace std::chrono_literals;
    for (const std::string name :
         {"Europe/Berlin", "Europe/Dublin", "America/St_Johns", "US/Pacific", "America/Santiago",
          "Australia/Lord_Howe", "Asia/Kathmandu"}) {
        const harness::TimeZone of_process(name.c_str());
        const hot_backup::TimeZone named(name);
        const hot_backup::TimeZone local;
        for (auto time = at("2026-01-01T00:00:00Z"); time < at("2028-01-01T00:00:00Z");
             time += 30min) {
            if (named.offset_at(time) != local.offset_at(time) ||
                named.abbreviation_at(time) != local.abbreviation_at(time)) {
                FAIL(name << " differs at " << to_text(time));
            }
        }
        CHECK(std::getenv("TZ") == name);
    }
}

}  // namespace moment_cases
