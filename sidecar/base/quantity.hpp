// Durations and sizes as text: 250ms, 1h30min, "7 days"; 50MB, 1GiB.
//
// Case does not matter, nor do spaces around a unit. Fractions of a millisecond or byte are
// dropped. The plugin has the same grammar (rabbit_hot_backup_quantity); the tests of both read
// tests/cli/quantities.txt.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// The exclusive upper bound of all values: a million terabytes, or 30 million years.
inline constexpr std::uint64_t largest_quantity = 1'000'000'000'000'000'000;

// Parses a sum of numbers with units: ms, s, min (or m), h, d, w, mo (30 days), y (365 days), or
// their names. A single bare number is in `unit`; if that is 0, only 0 may omit its unit.
std::optional<std::chrono::milliseconds> parse_duration(std::string_view text,
                                                        std::chrono::milliseconds unit);

// Formats a duration in the largest unit that divides it: "6 minutes", "6 months (180 days)".
std::string spell_out(std::chrono::milliseconds time);

// Parses a size into bytes. Units: B; KB, MB, GB, TB, PB, EB (or K, M, ...) are powers of 1,000;
// KiB, MiB, ... (or Ki, ...) are powers of 1,024.
std::optional<std::uint64_t> parse_size(std::string_view text);

}  // namespace hot_backup
