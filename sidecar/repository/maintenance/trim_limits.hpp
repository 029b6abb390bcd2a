// Trim limits: how much a deletion spends on the packs of which other backups still need a part.
// What it leaves is freed by a later deletion that concerns the same pack.
#pragma once

#include <chrono>
#include <cstdint>

namespace hot_backup {

struct TrimLimits {
    // No further pack is begun after this time. Those with the most unused bytes come first.
    std::chrono::milliseconds time = std::chrono::days(365);
    // A pack that was written to object storage within the last day must shrink by so many bytes.
    std::uint64_t least_gain_if_recent = 0;
};

// For the retention of continuous copies, which wait for its lock. Most of their packs are removed
// within hours, and a rewrite costs as much as keeping a megabyte for a week.
inline constexpr TrimLimits between_copies{std::chrono::seconds(3), std::uint64_t{1} << 20};

}  // namespace hot_backup
