// Times and sizes of the command line: what people write, and what nobody means.
#include "sidecar/cli/quantity.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <random>
#include <string>

namespace quantity_cases {

using namespace hot_backup;
using namespace std::chrono_literals;

namespace {

struct Unit {
    std::string name;
    std::uint64_t factor;
};

// A number that no unit takes beyond the largest quantity.
std::uint64_t some_number(std::mt19937_64& random, std::uint64_t factor) {
    const auto digits = std::uniform_int_distribution<int>(0, 17)(random);
    std::uint64_t limit = 10;
    for (int i = 0; i < digits; ++i) {
        limit *= 10;
    }
    return random() % std::min(limit, largest_quantity / factor - 1);
}

std::string with_blanks(std::mt19937_64& random, const std::string& text) {
    return std::string(random() % 3, ' ') + text;
}

std::string in_some_case(std::mt19937_64& random, std::string text) {
    for (char& letter : text) {
        letter = random() % 2 == 0 ? static_cast<char>(std::toupper(letter)) : letter;
    }
    return text;
}

}  // namespace

TEST_CASE("times are read as people write them") {
    CHECK(parse_duration("250", 1ms) == 250ms);
    CHECK(parse_duration("250ms", 1s) == 250ms);
    CHECK(parse_duration("1.5 s", 1ms) == 1500ms);
    CHECK(parse_duration("0", 1s) == 0ms);
    CHECK(parse_duration("5min", 1s) == 5min);
    CHECK(parse_duration("5m", 1s) == 5min);
    CHECK(parse_duration(" 2H ", 1s) == 2h);
    CHECK(parse_duration("1d", 1s) == 24h);
    CHECK(parse_duration("0.0005s", 1s) == 0ms);
    for (const std::string text :
         {"", " ", "ms", "-1", "+1", "1.", ".5", "1.2.3", "1e3", "0x10", "1 s 2", "1 month", "1MB",
          "1s30", "1,5s", "1234567890123456789", "999999999999999999d", "5\n"}) {
        CAPTURE(text);
        CHECK_FALSE(parse_duration(text, 1s));
    }
}

TEST_CASE("long periods have units, and are spelled out") {
    const auto words = [](const char* text) {
        return spell_out(parse_duration(text, 0ms).value());
    };
    CHECK(words("6m") == "6 minutes");
    CHECK(words("60min") == "1 hour");
    CHECK(words("36h") == "36 hours");
    CHECK(words("2w") == "2 weeks (14 days)");
    CHECK(words("6mo") == "6 months (180 days)");
    CHECK(words("1y") == "1 year (365 days)");
}

TEST_CASE("sizes are read as people write them") {
    CHECK(parse_size("0") == 0);
    CHECK(parse_size("50MB") == 50'000'000);
    CHECK(parse_size("50m") == 50'000'000);
    CHECK(parse_size("1GiB") == 1'073'741'824);
    CHECK(parse_size("1.5 kb") == 1500);
    CHECK(parse_size("1.3KiB") == 1331);
    CHECK(parse_size("12b") == 12);
    CHECK(parse_size("999999999999999999") == 999'999'999'999'999'999);
    for (const std::string text : {"", "MB", "-5MB", "5 M B", "5MBs", "5ib", "5bb", "5%", "2EB",
                                   "1.1234567MB", "1000000000000000000", "5MB/s", "5s"}) {
        CAPTURE(text);
        CHECK_FALSE(parse_size(text));
    }
}

TEST_CASE("whatever number is written with whatever unit, it is read as that many") {
    const std::array<Unit, 6> times{{{"ms", 1},
                                     {"s", 1000},
                                     {"m", 60'000},
                                     {"min", 60'000},
                                     {"h", 3'600'000},
                                     {"d", 86'400'000}}};
    const std::array<Unit, 12> sizes{{{"", 1},
                                      {"b", 1},
                                      {"k", 1000},
                                      {"kb", 1000},
                                      {"kib", 1024},
                                      {"mb", 1'000'000},
                                      {"mib", 1'048'576},
                                      {"gb", 1'000'000'000},
                                      {"gib", 1'073'741'824},
                                      {"t", 1'000'000'000'000},
                                      {"tib", 1'099'511'627'776},
                                      {"pb", 1'000'000'000'000'000}}};
    std::mt19937_64 random(20261220);
    const auto text = [&](std::uint64_t number, const Unit& unit) {
        return with_blanks(random, std::to_string(number)) +
               with_blanks(random, in_some_case(random, unit.name));
    };
    for (int round = 0; round < 20'000; ++round) {
        const auto& time = times.at(random() % times.size());
        const auto number = some_number(random, time.factor);
        const auto time_text = text(number, time);
        CAPTURE(time_text);
        const auto duration = parse_duration(time_text, 1ms);
        REQUIRE(duration);
        REQUIRE(static_cast<std::uint64_t>(duration->count()) == number * time.factor);

        const auto& size = sizes.at(random() % sizes.size());
        const auto count = some_number(random, size.factor);
        const auto size_text = text(count, size);
        CAPTURE(size_text);
        REQUIRE(parse_size(size_text) == count * size.factor);
    }
}

TEST_CASE("a text of random characters is refused, or is within the bounds") {
    constexpr std::string_view characters = "0123456789..  kmgtpesbidhnKMGB-+%";
    std::mt19937_64 random(20261220);
    std::size_t taken = 0;
    for (int round = 0; round < 100'000; ++round) {
        std::string text;
        for (auto length = random() % 24; length > 0; --length) {
            text += characters[random() % characters.size()];
        }
        CAPTURE(text);
        const auto size = parse_size(text);
        const auto time = parse_duration(text, 1s);
        taken += size || time ? 1U : 0U;
        REQUIRE(size.value_or(0) <= largest_quantity);
        REQUIRE(time.value_or(0ms).count() >= 0);
        REQUIRE(static_cast<std::uint64_t>(time.value_or(0ms).count()) <= largest_quantity);
    }
    CHECK(taken > 100);
}

}  // namespace quantity_cases
