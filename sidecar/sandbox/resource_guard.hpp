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
#include <string_view>
#include <vector>

namespace hot_backup {

struct NodeLimits {
    std::uint64_t disk_free_limit = 0;  // with less free space the node blocks its publishers
    std::uint64_t memory_headroom = 0;  // what it may still allocate below its high watermark
    std::vector<Path> directories = {};
};

// Of the text that rabbit_hot_backup_compat:limits/0 returns: one line for each number, then one
// for each directory. Nothing for any other text.
std::optional<NodeLimits> parse_node_limits(std::string_view text);

class ResourceGuard {
public:
    // For a sandbox of so many `brokers`, which will write `bytes` into the directory `scratch`.
    // Error failed: it does not fit.
    ResourceGuard(Path scratch, std::uint64_t bytes, std::size_t brokers,
                  const std::vector<NodeLimits>& nodes);

    // Error failed: disk space or memory has run short, now or earlier. Cheap enough for any loop.
    void check() const;
    // A callback that calls check(), and then `interrupt` unless that is empty.
    std::function<void()> around(std::function<void()> interrupt) const;
    // As check(), without measuring again.
    void throw_if_tripped() const;

private:
    std::optional<Error> find_shortage() const;

    Path scratch_;
    std::uint64_t disk_reserve_ = 0;
    std::uint64_t memory_floor_ = 0;
    mutable std::mutex mutex_;
    mutable std::chrono::steady_clock::time_point next_check_;
    mutable std::optional<Error> shortage_;
};

}  // namespace hot_backup
