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

// No value reaches it: a million terabytes, or 30 million years.
inline constexpr std::uint64_t largest_quantity = 1'000'000'000'000'000'000;

// A sum of numbers with units: ms, s, min (or m), h, d, w, mo (30 days), y (365 days), or their
// names. A single number without a unit counts `unit`; where that is 0, only 0 may lack one.
std::optional<std::chrono::milliseconds> parse_duration(std::string_view text,
                                                        std::chrono::milliseconds unit);

// In the largest unit that divides it: "6 minutes", "6 months (180 days)".
std::string spell_out(std::chrono::milliseconds time);

// In bytes. B; KB, MB, GB, TB, PB, EB (or K, M, ...) by 1,000; KiB, MiB, ... (or Ki, ...) by 1,024.
std::optional<std::uint64_t> parse_size(std::string_view text);

}  // namespace hot_backup
