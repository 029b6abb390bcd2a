#include "sidecar/cli/output/output.hpp"
#include "sidecar/base/unicode.hpp"
#include "sidecar/cli/completion/bash_words.hpp"
#include "sidecar/cli/maintenance/verdict_text.hpp"
#include "sidecar/cli/output/terminal_layout.hpp"
#include "sidecar/diagnostics/protection_outcome.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <sstream>

namespace output_cases {

using namespace hot_backup;
using namespace std::chrono_literals;

TEST_CASE("durations are shown in the unit that fits") {
    CHECK(format_duration(0) == "0 ms");
    CHECK(format_duration(0.0134) == "13 ms");
    CHECK(format_duration(0.9999) == "1.0 s");
    CHECK(format_duration(1.26) == "1.3 s");
    CHECK(format_duration(125) == "2 min 5 s");
}

TEST_CASE("columns are counted in characters, not bytes") {
    CHECK(pad("ab", 4) == "ab  ");
    CHECK(pad("\xc3\xa4\xe6\xbc\xa2", 4) == "\xc3\xa4\xe6\xbc\xa2  ");
    CHECK(pad("longer", 3) == "longer");
}

TEST_CASE("names cannot reach the terminal with control characters") {
    CHECK(printable("a\x1b[2Jb\n") == "a\\x1b[2Jb\\x0a");
    CHECK(printable("\xc3\xa4") == "\xc3\xa4");
    CHECK(printable("\xc2\x9bK\x7f") == "\\u009bK\\x7f");
    CHECK(printable("\x9bK\xe2\x80") == "\\x9bK\\xe2\\x80");
    CHECK(printable("\xf0\x9f\x90\xb0\xc2\xa0") == "\xf0\x9f\x90\xb0\xc2\xa0");
}

TEST_CASE("escaped JSON has no control characters and keeps its value") {
    std::vector<std::uint32_t> controls{0x1b,   0x7f,   0x80,   0x85,   0x9b,  0x9f,
                                        0x2028, 0x202a, 0x202e, 0x2066, 0x2069};
    std::mt19937 random(20261228);
    for (int round = 0; round < 2000; ++round) {
        std::string text;
        for (int i = 0; i < 8; ++i) {
            append_utf8(text, random() % 2 == 0 ? controls[random() % controls.size()]
                                                : static_cast<std::uint32_t>(random() % 0x3000));
        }
        std::ostringstream stream;
        {
            const EscapingFilter filter(stream);
            stream << to_line(OrderedJson(text)) << '\n';
        }
        const auto escaped = stream.str();
        REQUIRE(OrderedJson::parse(escaped) == text);
        for (const auto code : controls) {
            std::string control;
            append_utf8(control, code);
            REQUIRE((escaped + printable(text)).find(control) == std::string::npos);
        }
        const auto truncated = printable(text.substr(random() % text.size()));
        REQUIRE(is_utf8(truncated));
        REQUIRE(printable(truncated) == truncated);
    }
}

TEST_CASE("pauses are shown in milliseconds") {
    CHECK(format_pause(0) == "0.0 ms");
    CHECK(format_pause(6149) == "6.1 ms");
    CHECK(format_pause(1'234'567) == "1234.6 ms");
}

TEST_CASE("the pace of a phase is that of its own progress") {
    constexpr std::uint64_t megabyte = 1'000'000;
    const Pace::Time begin{};
    Pace pace;
    pace.begin(begin, 100 * megabyte);
    CHECK_FALSE(pace.bytes_per_second(begin, 100 * megabyte));
    CHECK_FALSE(pace.bytes_per_second(begin + 499ms, 200 * megabyte));
    CHECK_FALSE(pace.bytes_per_second(begin + 1s, 100 * megabyte));
    CHECK_FALSE(pace.bytes_per_second(begin + 1s, 0));
    CHECK(pace.bytes_per_second(begin + 2s, 120 * megabyte) == 10 * megabyte);

    CHECK(pace.seconds_left(begin + 2s, 120 * megabyte, 150 * megabyte) == 3U);
    CHECK(pace.seconds_left(begin + 2s, 120 * megabyte, 150 * megabyte + 1) == 4U);
    CHECK(pace.seconds_left(begin + 2s, 120 * megabyte, 110 * megabyte) == 0U);
    CHECK_FALSE(pace.seconds_left(begin + 2s, 120 * megabyte, 0));
    CHECK_FALSE(pace.seconds_left(begin + 10ms, 120 * megabyte, 150 * megabyte));
    CHECK_FALSE(pace.seconds_left(begin + 2h, 100 * megabyte + 1, 150 * megabyte));

    pace.begin(begin + 1h, 0);
    CHECK(pace.bytes_per_second(begin + 1h + 1s, 5) == 5U);
}

TEST_CASE("a log gets the progress of long work twice a minute, across its tasks") {
    const auto begin = Pace::Time{} + 1h;
    ProgressLine line;
    const auto logs_at = [&](std::chrono::seconds time, const char* task, std::uint64_t done) {
        line.update(begin + time, task, {WorkDone::Unit::definitions, done, 900});
        return line.take_log_turn();
    };
    CHECK_FALSE(logs_at(0s, "declare", 0));
    CHECK_FALSE(line.seconds_left());
    CHECK_FALSE(logs_at(29s, "declare", 290));
    CHECK(logs_at(30s, "declare", 300));
    CHECK(line.seconds_left() == 60U);
    CHECK(line.text(std::string::npos) == "declare: 300 of 900 definitions (33 %), 1 min 0 s left");
    CHECK_FALSE(logs_at(59s, "another", 0));
    CHECK(logs_at(60s, "another", 1));
}

TEST_CASE("the progress line has a total and the remaining time, in any width") {
    const Pace::Time begin{};
    ProgressLine line;
    CHECK(line.update(begin, "deliver to orders", WorkDone::messages(100, 1000)));
    CHECK_FALSE(line.update(begin + 1ms, "deliver to orders", WorkDone::messages(101, 1000)));
    CHECK(line.update(begin + 10s, "deliver to orders", WorkDone::messages(200, 1000)));
    CHECK(line.text(79) == "deliver to orders: 200 of 1000 messages (20 %), 1 min 20 s left");
    CHECK_THAT(line.text(39), Catch::EndsWith("1 min 20 s left"));
    for (std::size_t width = 0; width < 80; ++width) {
        CHECK(line.text(width).size() <= width);
    }

    line.update(begin, "search", WorkDone::backups(0, 20));
    line.update(begin + 10s, "search", WorkDone::backups(0, 20, 0.25));
    CHECK(line.text(79) == "search: 0 of 20 backups (25 % of the first), at least 30 s left");
    line.update(begin + 40s, "search", WorkDone::backups(1, 20));
    auto work = WorkDone::backups(5, 20);
    line.update(begin + 44s, "search", work);
    CHECK(line.text(79) == "search: 5 of 20 backups (25 %), 15 s left");
    work.deadline = begin + 47s;
    line.update(begin + 45s, "search", work);
    CHECK_THAT(line.text(79), Catch::EndsWith(", 2 s left"));
    line.update(begin + 46s, "search", WorkDone::backups(19, 20));
    line.update(begin + 56s, "search", WorkDone::backups(19, 20, 0.25));
    CHECK_THAT(line.text(79), Catch::EndsWith(", 30 s left"));
}

TEST_CASE("random text is fitted, and quoted for bash, without loss") {
    const std::vector<std::string> pieces{"a", " ",  "漢", "e\u0301", "🐰", "\\",
                                          "'", "\"", "$(", "!",       "=", "--"};
    std::mt19937 random(56);
    for (int round = 0; round < 5000; ++round) {
        std::string text;
        for (auto count = random() % 30; count > 0; --count) {
            text += pieces[random() % pieces.size()];
        }
        const std::size_t width = 4 + random() % 30;
        CAPTURE(text, width);
        REQUIRE(split_bash_words(bash_replacement("x ", "", text).value()).words ==
                std::vector{text});
        bash_replacement(text, text.substr(random() % (text.size() + 1)), text);

        auto lines = wrap_to(text, width);
        auto rejoined = joined(lines, "");
        lines.push_back(shorten_to(text, width));
        for (const auto& line : lines) {
            REQUIRE((is_utf8(line) && display_width(line) <= width));
        }
        std::erase(text, ' ');
        std::erase(rejoined, ' ');
        REQUIRE(rejoined == text);
    }
}

TEST_CASE("wrapping at words keeps paths and commands whole") {
    using Lines = std::vector<std::string>;
    CHECK(wrap_words("ab ", "one two three", 10) == Lines{"ab one two", "   three"});
    CHECK(wrap_words("", "in /a/very/long/path now", 8) == Lines{"in", "/a/very/long/path", "now"});
    CHECK(wrap_words("", "Run `a b c d`, or not", 8) == Lines{"Run", "`a b c d`,", "or not"});
    CHECK(wrap_words("", "a`b c d", 3) == Lines{"a`b", "c d"});
    CHECK(wrap_words("", "注文 注文", 8) == Lines{"注文", "注文"});
    CHECK(wrap_words("label ", "a b", 2) == Lines{"label a", "      b"});
    CHECK(wrap_words("label", "", 80) == Lines{"label"});
}

TEST_CASE("a verdict takes one line, and only an unconfigured broker is sent to setup") {
    using Catch::Contains;
    Json report{{"verdict", "unprotected"}, {"outcome", describe_protection({})}};
    for (const auto* code : {"no_backup", "no_schedule", "no_copy", "space_low"}) {
        report["problems"].push_back(
            {{"code", code}, {"severity", "warning"}, {"message", "a\nb"}, {"hint", "Act."}});
    }
    const auto text = [&] { return joined(verdict_lines(report, 80), "\n"); };
    CHECK_THAT(text(), Catch::StartsWith("Not protected. Backups are not set up.\n") &&
                           Contains("(space_low)\n         Fix: Act.") && !Contains("(no_") &&
                           Contains("setup --copy-to") && !Contains("a\nb"));

    report["verdict"] = "warning";
    report["outcome"].update({{"queue_loss_seconds", 600},
                              {"machine_loss_seconds", 1200},
                              {"restore_proven", to_text(now() - std::chrono::minutes(30))}});
    CHECK(verdict_lines(report, 80).front() ==
          "Needs attention. Backup 10 min ago, off-site copy 20 min ago, drill 30 min ago.");
    CHECK_THAT(text(), Contains("(no_copy)") && !Contains("setup"));

    report = {{"verdict", "protected"}, {"standby", true}, {"problems", Json::array()}};
    CHECK(text() == "Ready to take over.");
}

}  // namespace output_cases
