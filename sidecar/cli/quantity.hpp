// Times and sizes as people write them: 250ms, 1.5s, 5min; 50MB, 1GiB.
//
// Case does not matter, nor do blanks around the unit. What is left of a fraction is cut off.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// Nothing is written that would be beyond it: a million of terabytes, or 30 million years.
inline constexpr std::uint64_t largest_quantity = 1'000'000'000'000'000'000;

// ms, s, min (or m), h, d, w, mo (30 days), y (365 days). A number without a unit counts `unit`.
// Nothing when it is no time.
std::optional<std::chrono::milliseconds> parse_duration(std::string_view text,
                                                        std::chrono::milliseconds unit);

// In the largest unit that divides it: "6 minutes", "6 months (180 days)".
std::string spell_out(std::chrono::milliseconds time);

// In bytes. B; KB, MB, GB, TB, PB, EB (or K, M, ...) by 1,000; KiB, MiB, ... by 1,024. Nothing when
// it is no size.
std::optional<std::uint64_t> parse_size(std::string_view text);

}  // namespace hot_backup
