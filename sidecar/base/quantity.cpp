#include "sidecar/base/quantity.hpp"

#include "sidecar/base/text.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <string>

namespace hot_backup {
namespace {

// A number and its unit suffix, in lower case.
struct Quantity {
    std::uint64_t whole = 0;
    // The fraction is `part` of `parts`.
    std::uint64_t part = 0;
    std::uint64_t parts = 1;
    std::string unit;
};

// Takes the digits that the text begins with. Nothing when there are none, or more than `most`.
std::optional<std::uint64_t> take_digits(std::string_view& text, std::size_t most) {
    const auto count = std::min(text.find_first_not_of("0123456789"), text.size());
    if (count == 0 || count > most) {
        return std::nullopt;
    }
    std::uint64_t number = 0;
    for (const char digit : text.substr(0, count)) {
        number = number * 10 + static_cast<std::uint64_t>(digit - '0');
    }
    text.remove_prefix(count);
    return number;
}

// Takes the number and the unit that the text begins with, and the spaces around them.
std::optional<Quantity> take_quantity(std::string_view& text) {
    text = trimmed(text, " ");
    Quantity quantity;
    const auto whole = text.starts_with('.') ? 0 : take_digits(text, 18);
    if (!whole) {
        return std::nullopt;
    }
    quantity.whole = *whole;
    if (text.starts_with('.')) {
        text.remove_prefix(1);
        const auto length = text.size();
        const auto part = take_digits(text, 9);
        if (!part) {
            return std::nullopt;
        }
        quantity.part = *part;
        for (auto left = length - text.size(); left > 0; --left) {
            quantity.parts *= 10;
        }
    }
    text = trimmed(text, " ");
    for (; !text.empty() && std::isalpha(static_cast<unsigned char>(text.front())) != 0;
         text.remove_prefix(1)) {
        quantity.unit += static_cast<char>(std::tolower(text.front()));
    }
    text = trimmed(text, " ");
    return quantity;
}

std::optional<std::uint64_t> scaled(const Quantity& quantity, std::uint64_t unit) {
    if (unit > largest_quantity || quantity.whole > (largest_quantity - unit) / unit) {
        return std::nullopt;
    }
    // The product itself may not fit, its two halves do.
    const auto fraction = quantity.part * (unit / quantity.parts) +
                          quantity.part * (unit % quantity.parts) / quantity.parts;
    return quantity.whole * unit + fraction;
}

struct TimeUnit {
    std::string_view word;  // also accepted, as is its plural
    std::uint64_t milliseconds;
    std::string_view abbreviations;  // each between spaces
};
constexpr std::uint64_t milliseconds_a_day = 86'400'000;
// The largest first.
constexpr std::array<TimeUnit, 8> time_units{{{"year", 365 * milliseconds_a_day, " y "},
                                              {"month", 30 * milliseconds_a_day, " mo "},
                                              {"week", 7 * milliseconds_a_day, " w "},
                                              {"day", milliseconds_a_day, " d "},
                                              {"hour", 3'600'000, " h hr hrs "},
                                              {"minute", 60'000, " m min mins "},
                                              {"second", 1000, " s sec secs "},
                                              {"millisecond", 1, " ms "}}};

std::uint64_t duration_unit(const std::string& name) {
    if (name == "f") {  // the fortnight of rabbitmq.conf
        return 14 * milliseconds_a_day;
    }
    const auto* const found = std::ranges::find_if(time_units, [&](const TimeUnit& unit) {
        return name == unit.word || name == std::string(unit.word) + 's' ||
               unit.abbreviations.contains(' ' + name + ' ');
    });
    return found == time_units.end() ? 0 : found->milliseconds;
}

std::string count_in_words(std::uint64_t count, std::string_view word) {
    return std::to_string(count) + ' ' + std::string(word) + (count == 1 ? "" : "s");
}

std::uint64_t size_unit(std::string_view name) {
    if (name.empty() || name == "b") {
        return 1;
    }
    const auto power = std::string_view("kmgtpe").find(name.front());
    const auto rest = name.substr(1);
    if (power == std::string_view::npos ||
        !(rest.empty() || rest == "b" || rest == "i" || rest == "ib")) {
        return 0;
    }
    const std::uint64_t step = rest.starts_with('i') ? 1024 : 1000;
    std::uint64_t unit = 1;
    for (std::size_t i = 0; i <= power; ++i) {
        unit *= step;
    }
    return unit;
}

}  // namespace

std::optional<std::chrono::milliseconds> parse_duration(std::string_view text,
                                                        std::chrono::milliseconds unit) {
    if (trimmed(text, " ") == "0") {
        return std::chrono::milliseconds{0};
    }
    std::uint64_t total = 0;
    bool is_first = true;
    do {
        const auto quantity = take_quantity(text);
        if (!quantity) {
            return std::nullopt;
        }
        const bool is_bare = quantity->unit.empty() && is_first && text.empty();
        const auto factor =
            is_bare ? static_cast<std::uint64_t>(unit.count()) : duration_unit(quantity->unit);
        const auto count = factor == 0 ? std::nullopt : scaled(*quantity, factor);
        if (!count || *count >= largest_quantity - total) {
            return std::nullopt;
        }
        total += *count;
        is_first = false;
    } while (!text.empty());
    return std::chrono::milliseconds(total);
}

std::string spell_out(std::chrono::milliseconds time) {
    const auto count = static_cast<std::uint64_t>(time.count());
    const TimeUnit& unit = *std::ranges::find_if(
        time_units, [&](const TimeUnit& known) { return count % known.milliseconds == 0; });
    const auto words = count_in_words(count / unit.milliseconds, unit.word);
    return unit.milliseconds > milliseconds_a_day
               ? words + " (" + count_in_words(count / milliseconds_a_day, "day") + ')'
               : words;
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
    const auto quantity = take_quantity(text);
    const auto factor = quantity && text.empty() ? size_unit(quantity->unit) : 0;
    return factor == 0 ? std::nullopt : scaled(*quantity, factor);
}

}  // namespace hot_backup
