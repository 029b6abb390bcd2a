#include "sidecar/cli/quantity.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace hot_backup {
namespace {

constexpr std::string_view decimal_digits = "0123456789";

// A number and what comes behind it, in lower case.
struct Quantity {
    std::uint64_t whole = 0;
    // The fraction is `part` of `parts`.
    std::uint64_t part = 0;
    std::uint64_t parts = 1;
    std::string unit;
};

// Takes the digits that the text begins with. Nothing when there are none, or more than `most`.
std::optional<std::uint64_t> take_digits(std::string_view& text, std::size_t most) {
    const auto count = std::min(text.find_first_not_of(decimal_digits), text.size());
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

std::string_view without_blanks(std::string_view text) {
    const auto first = std::min(text.find_first_not_of(' '), text.size());
    text.remove_prefix(first);
    return text.substr(0, text.find_last_not_of(' ') + 1);
}

std::optional<Quantity> read_quantity(std::string_view text) {
    text = without_blanks(text);
    Quantity quantity;
    const auto whole = take_digits(text, 18);
    if (!whole) {
        return std::nullopt;
    }
    quantity.whole = *whole;
    if (text.starts_with('.')) {
        text.remove_prefix(1);
        const auto length = text.size();
        const auto part = take_digits(text, 6);
        if (!part) {
            return std::nullopt;
        }
        quantity.part = *part;
        for (auto left = length - text.size(); left > 0; --left) {
            quantity.parts *= 10;
        }
    }
    for (const char letter : without_blanks(text)) {
        quantity.unit += letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter + 32) : letter;
    }
    return quantity;
}

std::optional<std::uint64_t> times(const Quantity& quantity, std::uint64_t unit) {
    if (quantity.whole > (largest_quantity - unit) / unit) {
        return std::nullopt;
    }
    // The product itself may not fit, its two halves do.
    const auto fraction = quantity.part * (unit / quantity.parts) +
                          quantity.part * (unit % quantity.parts) / quantity.parts;
    return quantity.whole * unit + fraction;
}

struct TimeUnit {
    std::string_view name;
    std::string_view word;
    std::uint64_t milliseconds;
};
constexpr std::uint64_t milliseconds_a_day = 86'400'000;
// The largest first.
constexpr std::array<TimeUnit, 9> time_units{{{"y", "year", 365 * milliseconds_a_day},
                                              {"mo", "month", 30 * milliseconds_a_day},
                                              {"w", "week", 7 * milliseconds_a_day},
                                              {"d", "day", milliseconds_a_day},
                                              {"h", "hour", 3'600'000},
                                              {"min", "minute", 60'000},
                                              {"m", "minute", 60'000},
                                              {"s", "second", 1000},
                                              {"ms", "millisecond", 1}}};

std::uint64_t duration_unit(std::string_view name) {
    const auto* const found = std::ranges::find(time_units, name, &TimeUnit::name);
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
    const auto quantity = read_quantity(text);
    if (!quantity) {
        return std::nullopt;
    }
    const auto factor = quantity->unit.empty() ? static_cast<std::uint64_t>(unit.count())
                                               : duration_unit(quantity->unit);
    const auto count = factor == 0 ? std::nullopt : times(*quantity, factor);
    if (!count) {
        return std::nullopt;
    }
    return std::chrono::milliseconds(*count);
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
    const auto quantity = read_quantity(text);
    const auto factor = quantity ? size_unit(quantity->unit) : 0;
    return factor == 0 ? std::nullopt : times(*quantity, factor);
}

}  // namespace hot_backup
