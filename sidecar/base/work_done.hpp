// Work done: how far a long task is, for the progress line.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace hot_backup {

struct WorkDone {
    enum class Unit { bytes, messages, backups, definitions };

    Unit unit = Unit::bytes;
    std::uint64_t done = 0;
    std::uint64_t total = 0;  // 0: unknown
    double part = 0;          // of the next unit, from 0 to 1
    std::optional<std::chrono::steady_clock::time_point> deadline = {};  // ends the task early

    static WorkDone bytes(std::uint64_t count, std::uint64_t of) {
        return {Unit::bytes, count, of};
    }
    static WorkDone messages(std::uint64_t count, std::uint64_t of) {
        return {Unit::messages, count, of};
    }
    static WorkDone backups(std::uint64_t count, std::uint64_t of, double of_next = 0) {
        return {Unit::backups, count, of, of_next};
    }

    // From 0 to 1.
    double fraction() const {
        return total == 0
                   ? 0
                   : std::min(1.0, (static_cast<double>(done) + part) / static_cast<double>(total));
    }
};

}  // namespace hot_backup
