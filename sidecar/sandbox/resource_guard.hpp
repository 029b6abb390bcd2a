// Keeps a sandbox from taking the disk space and memory that the running nodes of this machine
// need.
//
// A sandbox is refused if it does not fit beside their reserves, and is ended if it comes close to
// them later. Several threads may use a guard.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/storage/file_system.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>

namespace hot_backup {

class ResourceGuard {
public:
    // Guards a sandbox with `brokers` brokers, which will write `bytes` into `scratch`. Throws
    // Error (failed) if there is not enough memory. ScratchDirectory has checked the disk.
    ResourceGuard(Path scratch, std::uint64_t bytes, std::size_t brokers);

    // Error failed: disk space or memory has run short, now or earlier. Cheap enough for any loop.
    void check() const;
    // A callback that calls check(), and then `interrupt` unless that is empty.
    std::function<void()> around(std::function<void()> interrupt) const;
    // As check(), without measuring again.
    void throw_if_tripped() const;

private:
    std::optional<Error> find_shortage() const;

    Path scratch_;
    std::uint64_t memory_floor_ = 0;
    mutable std::mutex mutex_;
    mutable std::chrono::steady_clock::time_point next_check_;
    mutable std::optional<Error> shortage_;
};

}  // namespace hot_backup
