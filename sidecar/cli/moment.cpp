#include "sidecar/cli/moment.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/cli/quantity.hpp"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <regex>
#include <vector>

namespace hot_backup {
namespace {

using std::chrono::microseconds;
using LocalTime = std::chrono::local_time<microseconds>;

// No moment is longer; and a regular expression is not to see what somebody pasted by mistake.
constexpr std::size_t longest_moment = 60;

constexpr const char* how_to_write =
    "Write it as \"2026-12-18 14:05\", 14:05 (of today), \"yesterday 14:05\" or \"2 hours ago\"; "
    "with a zone as 2026-12-18T14:05:00Z or \"2026-12-18 14:05 +01:00\".";

Error refusal(std::string_view text, const std::string& what, const std::string& hint) {
    return {ErrorCode::usage, "\"" + std::string(text) + "\" " + what, hint};
}

int number(const std::csub_match& digits) {
    return digits.matched ? std::atoi(digits.str().c_str()) : 0;
}

// "2 hours ago", and as durations are written elsewhere: "90min ago".
std::optional<microseconds> parse_ago(std::string_view text) {
    static const std::regex form("^ *([0-9.]+) *([a-z]+) +ago *$", std::regex::icase);
    std::cmatch match;
    if (!std::regex_match(text.data(), text.data() + text.size(), match, form)) {
        return std::nullopt;
    }
    std::string unit;
    for (const char letter : match[2].str()) {
        unit += letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter + 32) : letter;
    }
    for (const auto& [word, short_name] : {std::pair{"second", "s"},
                                           {"sec", "s"},
                                           {"minute", "min"},
                                           {"min", "min"},
                                           {"hour", "h"},
                                           {"day", "d"}}) {
        if (unit == word || unit == std::string(word) + 's') {
            unit = short_name;
        }
    }
    const auto time = parse_duration(match[1].str() + unit, std::chrono::milliseconds{0});
    constexpr std::chrono::days a_century{36525};
    return time && *time < a_century ? std::optional<microseconds>(*time) : std::nullopt;
}

// "Z", "UTC", "+01:00", "-0330", "+01".
std::optional<std::chrono::seconds> parse_zone(const std::string& text) {
    if (text.front() != '+' && text.front() != '-') {
        return std::chrono::seconds{0};
    }
    std::string digits;
    for (const char letter : text.substr(1)) {
        if (letter != ':') {
            digits += letter;
        }
    }
    digits.resize(4, '0');
    const int hours = std::atoi(digits.substr(0, 2).c_str());
    const int minutes = std::atoi(digits.substr(2).c_str());
    if (hours > 14 || minutes > 59) {
        return std::nullopt;
    }
    const std::chrono::seconds offset = std::chrono::hours{hours} + std::chrono::minutes{minutes};
    return text.front() == '-' ? -offset : offset;
}

std::string offset_text(std::chrono::seconds offset) {
    const auto minutes = std::abs(std::chrono::duration_cast<std::chrono::minutes>(offset).count());
    std::array<char, 32> text{};
    std::snprintf(text.data(), text.size(), "%c%02d:%02d", offset.count() < 0 ? '-' : '+',
                  static_cast<int>(minutes / 60), static_cast<int>(minutes % 60));
    return text.data();
}

// The local time of this machine, which is one moment but where clocks were set.
Timestamp from_local(std::string_view text, LocalTime local) {
    const Timestamp near{local.time_since_epoch()};
    std::vector<std::chrono::seconds> offsets;
    for (const auto offset :
         {local_offset(near - std::chrono::days{1}), local_offset(near + std::chrono::days{1})}) {
        if (local_offset(near - offset) == offset &&
            (offsets.empty() || offsets.front() != offset)) {
            offsets.push_back(offset);
        }
    }
    if (offsets.empty()) {
        throw refusal(text, "never was: clocks were put forward at that hour",
                      "Choose a time before or after it.");
    }
    if (offsets.size() > 1) {
        throw refusal(text, "was twice: clocks were put back at that hour",
                      "Write the zone behind it: " + offset_text(offsets.front()) +
                          " for the first time, " + offset_text(offsets.back()) +
                          " for the second.");
    }
    return near - offsets.front();
}

std::optional<std::chrono::local_days> parse_day(const std::string& text,
                                                 std::chrono::local_days today) {
    if (text.empty() || text.front() == 't' || text.front() == 'T') {
        return today;
    }
    if (text.front() == 'y' || text.front() == 'Y') {
        return today - std::chrono::days{1};
    }
    const std::chrono::year_month_day date{
        std::chrono::year{std::atoi(text.substr(0, 4).c_str())},
        std::chrono::month{static_cast<unsigned>(std::atoi(text.substr(5, 2).c_str()))},
        std::chrono::day{static_cast<unsigned>(std::atoi(text.substr(8, 2).c_str()))}};
    return date.ok() ? std::optional(std::chrono::local_days{date}) : std::nullopt;
}

std::optional<Timestamp> parse_clock(std::string_view text, Timestamp now) {
    static const std::regex form(
        "^ *(?:([0-9]{4}-[0-9]{2}-[0-9]{2}|today|yesterday)(?:T| +))?"
        "([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:\\.([0-9]{1,9}))?)? *"
        "(Z|UTC|GMT|[+-][0-9]{2}(?::?[0-9]{2})?)? *$",
        std::regex::icase);
    std::cmatch match;
    if (!std::regex_match(text.data(), text.data() + text.size(), match, form) ||
        number(match[2]) > 23 || number(match[3]) > 59 || number(match[4]) > 59) {
        return std::nullopt;
    }
    const auto zone = match[6].matched ? parse_zone(match[6].str()) : local_offset(now);
    if (!zone) {
        return std::nullopt;
    }
    const LocalTime here{now.time_since_epoch() + *zone};
    const auto day = parse_day(match[1].str(), std::chrono::floor<std::chrono::days>(here));
    if (!day) {
        return std::nullopt;
    }
    auto fraction = match[5].str();
    fraction.resize(6, '0');
    const auto local =
        *day + std::chrono::hours{number(match[2])} + std::chrono::minutes{number(match[3])} +
        std::chrono::seconds{number(match[4])} + microseconds{std::atoi(fraction.c_str())};
    return match[6].matched ? Timestamp{local.time_since_epoch() - *zone} : from_local(text, local);
}

}  // namespace

Timestamp parse_moment(std::string_view text, Timestamp now) {
    if (text.size() > longest_moment) {
        throw Error(ErrorCode::usage, "a moment has no more than 60 characters", how_to_write);
    }
    if (const auto ago = parse_ago(text)) {
        return now - *ago;
    }
    const auto time = parse_clock(text, now);
    if (!time) {
        throw refusal(text, "is no moment", how_to_write);
    }
    if (*time > now) {
        throw refusal(text, "is still to come: it is " + moment_text(now),
                      "Name a moment that has been. For one of the day before, write \"yesterday "
                      "14:05\".");
    }
    return *time;
}

std::string moment_text(Timestamp time) {
    const auto offset = local_offset(time);
    auto text = to_text(time + offset).substr(0, 19);
    text[10] = ' ';
    return text + ' ' + offset_text(offset);
}

std::string span_text(microseconds time) {
    const auto whole = std::chrono::floor<std::chrono::seconds>(time).count();
    constexpr std::int64_t minute = 60;
    constexpr std::int64_t hour = 60 * minute;
    constexpr std::int64_t day = 24 * hour;
    const auto two = [whole](std::int64_t large, const char* name, std::int64_t small,
                             const char* small_name) {
        return std::to_string(whole / large) + ' ' + name + ' ' +
               std::to_string(whole % large / small) + ' ' + small_name;
    };
    if (whole < minute) {
        std::array<char, 32> text{};
        std::snprintf(text.data(), text.size(), "%.1f s", static_cast<double>(time.count()) / 1e6);
        return text.data();
    }
    if (whole < hour) {
        return two(minute, "min", 1, "s");
    }
    return whole < 2 * day ? two(hour, "h", minute, "min") : two(day, "d", hour, "h");
}

}  // namespace hot_backup
