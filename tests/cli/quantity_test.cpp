// Times and sizes of the command line: what people write, and what nobody means.
#include "sidecar/base/quantity.hpp"

#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <fstream>
#include <random>
#include <sstream>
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

TEST_CASE("durations and sizes match the vectors that the plugin's tests read") {
    std::ifstream vectors(harness::source_path("tests/cli/quantities.txt"));
    int count = 0;
    for (std::string line; std::getline(vectors, line);) {
        if (line.starts_with('#')) {
            continue;
        }
        CAPTURE(line);
        std::istringstream fields(line);
        std::array<std::string, 3> row;
        for (auto& field : row) {
            std::getline(fields, field, '|');
        }
        const auto& [kind, text, expected] = row;
        if (kind == "size") {
            const auto size = parse_size(text);
            CHECK((size ? std::to_string(*size) : "-") == expected);
        } else if (kind == "duration") {
            const auto time = parse_duration(text, 1s);
            CHECK((time ? std::to_string(time->count()) : "-") == expected);
        } else {
            CHECK_THAT(harness::run_cli({"prune", "--keep-within", text}).error_output,
                       Catch::Contains("is ambiguous"));
        }
        ++count;
    }
    CHECK(count > 80);
    CHECK(parse_duration("250", 1ms) == 250ms);
    CHECK(parse_duration("0.0005s", 1s) == 0ms);
    CHECK_FALSE(parse_duration("250", 0ms));
    CHECK_FALSE(parse_duration("5\n", 1s));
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
