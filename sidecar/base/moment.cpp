#include "sidecar/base/moment.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/pattern.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/time_zone.hpp"

#include <strings.h>

#include <cstdlib>
#include <ctime>
#include <format>
#include <optional>
#include <vector>

namespace hot_backup {
namespace {

// Regular expressions are not to see a long text that was pasted by mistake.
constexpr std::size_t longest_moment = 100;

constexpr const char* how_to_write =
    "Use a form such as \"2026-12-18 14:05\", 14:05 (today), \"yesterday 3:45pm\" or \"2 hours "
    "ago\"; with a time zone, 2026-12-18T14:05:00Z or \"2026-12-18 14:05 Europe/Berlin\".";

Error refusal(std::string_view text, const std::string& what, const std::string& hint) {
    return {ErrorCode::usage, "invalid time \"" + std::string(text) + '"' + what, hint};
}

int number(const std::string& digits) {
    return std::atoi(digits.c_str());
}

// Matches the whole text, in any case.
std::optional<Pattern::Groups> match_form(const std::string& text, const std::string& form) {
    const auto found = Pattern("^(?:" + form + ")\\z", {.any_case = true}).find_all(text);
    return found.empty() ? std::nullopt : std::optional(found.front());
}

std::chrono::microseconds fraction_of_second(std::string fraction) {
    fraction.resize(6, '0');
    return std::chrono::microseconds{std::atoi(fraction.c_str())};
}

// "now", "@1797602700", "2 hours ago", "an hour ago".
std::optional<Timestamp> parse_without_calendar(const std::string& text, Timestamp now) {
    if (match_form(text, "now")) {
        return now;
    }
    if (const auto epoch = match_form(text, "@([0-9]{1,11})(?:\\.([0-9]{1,9}))?")) {
        return Timestamp{std::chrono::seconds{std::stoll((*epoch)[1])}} +
               fraction_of_second((*epoch)[2]);
    }
    auto ago = match_form(text, "(an? +(?=[a-z]))?(.+) ago");
    // A duration alone, as in `docker logs --since 10m`.
    ago = ago ? ago : match_form(text, "()([0-9][0-9. a-z]*[a-z])");
    const auto time =
        ago ? parse_duration(((*ago)[1].empty() ? "" : "1") + (*ago)[2], {}) : std::nullopt;
    constexpr std::chrono::days a_century{36525};
    return time && *time < a_century ? std::optional<Timestamp>(now - *time) : std::nullopt;
}

// Rewrites 20261218T140500Z and the output of date(1) to begin with 2026-12-18.
std::string with_iso_date(const std::string& text) {
    if (const auto basic = match_form(text, R"((\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z)")) {
        const auto& parts = *basic;
        return parts[1] + '-' + parts[2] + '-' + parts[3] + ' ' + parts[4] + ':' + parts[5] + ':' +
               parts[6] + " Z";
    }
    const std::string weekday = "(?:(?:mon|tue|wed|thu|fri|sat|sun),? +)?";
    const std::string date = R"((?:([a-z]{3}) +(\d\d?)|(\d\d?) +([a-z]{3})) +)";
    const auto match = match_form(text, weekday + date + R"((?:(\d{4})(?: +(.+))?|(.+) (\d{4})))");
    std::tm month{};
    if (!match || ::strptime(((*match)[1] + (*match)[4]).c_str(), "%b", &month) == nullptr) {
        return text;
    }
    const auto& parts = *match;
    const auto time = parts[6] + parts[7];
    return parts[5] + parts[8] + '-' + std::to_string(month.tm_mon + 1) + '-' + parts[2] +
           parts[3] + (time.empty() ? "" : ' ' + time);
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
    return std::format("{}{:02}:{:02}", offset.count() < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

// The offsets with which local clocks show this time: none or two where they were changed.
std::vector<std::chrono::seconds> offsets_showing(Timestamp shown, const TimeZone& zone) {
    std::vector<std::chrono::seconds> offsets;
    for (const auto offset : {zone.offset_at(shown - std::chrono::days{1}),
                              zone.offset_at(shown + std::chrono::days{1})}) {
        if (zone.offset_at(shown - offset) == offset &&
            (offsets.empty() || offsets.front() != offset)) {
            offsets.push_back(offset);
        }
    }
    return offsets;
}

Timestamp from_local(std::string_view text, Timestamp shown, const TimeZone& zone) {
    const auto offsets = offsets_showing(shown, zone);
    if (offsets.empty()) {
        throw refusal(text, ": it was skipped when clocks moved forward",
                      "Choose a time before or after the change.");
    }
    if (offsets.size() > 1) {
        throw refusal(text, ": it occurred twice, because clocks moved back",
                      "Add the UTC offset: " + offset_text(offsets.front()) +
                          " for the first occurrence, " + offset_text(offsets.back()) +
                          " for the second.");
    }
    return shown - offsets.front();
}

// Also where clocks are changed at midnight.
Timestamp start_of_local_day(Timestamp midnight, const TimeZone& zone) {
    const auto offsets = offsets_showing(midnight, zone);
    return midnight -
           (offsets.empty() ? zone.offset_at(midnight - std::chrono::days{1}) : offsets.front());
}

// An abbreviation has several meanings worldwide, so only that of the local zone is accepted.
Timestamp from_abbreviation(std::string_view text, Timestamp shown, const std::string& zone) {
    const TimeZone local;
    for (const auto offset : offsets_showing(shown, local)) {
        if (::strcasecmp(local.abbreviation_at(shown - offset).c_str(), zone.c_str()) == 0) {
            return shown - offset;
        }
    }
    throw refusal(text, ": " + zone + " is not the local time zone at that time",
                  "Use a zone name such as Europe/Berlin, or a UTC offset such as +01:00.");
}

std::optional<std::chrono::sys_days> parse_day(const std::string& text,
                                               std::chrono::sys_days today) {
    const auto parts = match_form(text, R"((\d+)-(\d+)-(\d+))");
    if (!parts) {
        return match_form(text, "yesterday") ? today - std::chrono::days{1} : today;
    }
    const std::chrono::year_month_day date{
        std::chrono::year{number((*parts)[1])},
        std::chrono::month{static_cast<unsigned>(number((*parts)[2]))},
        std::chrono::day{static_cast<unsigned>(number((*parts)[3]))}};
    return date.ok() ? std::optional(std::chrono::sys_days{date}) : std::nullopt;
}

// "14:05", "14:05:07.25", "3:45pm", "3 pm". Empty: midnight.
std::optional<std::chrono::microseconds> parse_time_of_day(const std::string& text) {
    if (text.empty()) {
        return std::chrono::microseconds{0};
    }
    const auto match =
        match_form(text, R"((\d\d?)(?::(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)? *(?:(am)|(pm))?)");
    if (!match) {
        return std::nullopt;
    }
    const auto& parts = *match;
    const int hour = number(parts[1]);
    const bool has_half = !parts[5].empty() || !parts[6].empty();
    if ((has_half ? hour < 1 || hour > 12 : hour > 23 || parts[2].empty()) ||
        number(parts[2]) > 59 || number(parts[3]) > 59) {
        return std::nullopt;
    }
    return std::chrono::hours{has_half ? hour % 12 + (!parts[6].empty() ? 12 : 0) : hour} +
           std::chrono::minutes{number(parts[2])} + std::chrono::seconds{number(parts[3])} +
           fraction_of_second(parts[4]);
}

// [DATE] [TIME OF DAY] [ZONE]
std::optional<Timestamp> parse_calendar(const std::string& text, Timestamp now) {
    const auto iso = with_iso_date(text);
    const auto match = match_form(
        iso,
        R"((?:(\d{4}-\d\d?-\d\d?|today|yesterday)(?:T(?=\d)| +|$))?)"
        R"((\d[\d:.,]*(?: *[ap]m\b)?)? *)"
        R"((?:(?:UTC(?=[+-]))?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)|([a-z]+/[\w/+-]+)|([a-z]{3,5}))?)");
    if (!match || ((*match)[1].empty() && (*match)[2].empty())) {
        return std::nullopt;
    }
    const auto& parts = *match;
    const auto zone = parts[4].empty() ? TimeZone() : TimeZone(parts[4]);
    const auto offset = !parts[3].empty() ? parse_zone(parts[3]) : zone.offset_at(now);
    const auto day = offset
                         ? parse_day(parts[1], std::chrono::floor<std::chrono::days>(now + *offset))
                         : std::nullopt;
    const auto clock = parse_time_of_day(parts[2]);
    if (!day || !clock || (!parts[5].empty() && parts[2].empty())) {
        return std::nullopt;
    }
    const Timestamp shown = *day + *clock;
    if (!parts[3].empty()) {
        return shown - *offset;
    }
    if (!parts[5].empty()) {
        return from_abbreviation(text, shown, parts[5]);
    }
    return !parts[2].empty() ? from_local(text, shown, zone) : start_of_local_day(shown, zone);
}

}  // namespace

Timestamp parse_time(std::string_view text, Timestamp now) {
    if (text.size() > longest_moment) {
        throw Error(ErrorCode::usage, "invalid time: it is longer than 100 characters",
                    how_to_write);
    }
    const std::string typed(trimmed(text, " "));
    if (const auto time = parse_without_calendar(typed, now)) {
        return *time;
    }
    if (const auto time = parse_calendar(typed, now)) {
        return *time;
    }
    // A backup's point in time is later than its ID, so --at would select the backup before it.
    if (match_form(typed, R"(\d{8}T\d{6}\.\d{3}Z)")) {
        throw refusal(text, ": it is a backup ID",
                      "Give an ID without an option, or leave out the milliseconds for a time.");
    }
    throw refusal(text, "", how_to_write);
}

Timestamp parse_moment(std::string_view text, Timestamp now) {
    const auto time = parse_time(text, now);
    if (time > now) {
        throw refusal(text, ": it is in the future; the current time is " + moment_text(now),
                      "Give a time in the past. For the previous day, write \"yesterday 14:05\".");
    }
    return time;
}

std::string moment_text(Timestamp time) {
    const auto offset = local_offset(time);
    auto text = to_text(time + offset).substr(0, 19);
    text[10] = ' ';
    return text + ' ' + offset_text(offset);
}

std::string span_text(std::chrono::microseconds time) {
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
        return std::format("{:.1f} s", static_cast<double>(time.count()) / 1e6);
    }
    if (whole < hour) {
        return two(minute, "min", 1, "s");
    }
    return whole < 2 * day ? two(hour, "h", minute, "min") : two(day, "d", hour, "h");
}

}  // namespace hot_backup
