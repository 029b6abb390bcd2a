// Leases: the times, clocks and renewal thread that locks in directories and in object storage
// share. A lease expires by the storage's clock, so the clocks of the writers need not agree.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <thread>

namespace hot_backup {

inline constexpr std::chrono::seconds lease_renewal_interval = std::chrono::minutes(1);
inline constexpr std::chrono::seconds lease_duration = std::chrono::minutes(10);

// A monotonic clock. Unlike steady_clock, it advances while the machine is suspended. It may still
// stop while a hypervisor pauses the machine.
std::chrono::milliseconds time_since_boot();

// The time since a file on a disk or a network share was last written, by the file server's clock.
// Updates its access time. Nothing if the file cannot be examined.
std::optional<std::chrono::seconds> time_since_written(const std::filesystem::path& path);

// Runs `step` after each `interval`, until it returns false or the thread is destroyed. A step that
// throws is tried again after the next interval.
std::jthread repeat_in_background(std::chrono::milliseconds interval, std::function<bool()> step);

}  // namespace hot_backup
