// Node limits: the disk space and memory that a running node needs in order to raise no alarm.
#pragma once

#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

struct WriteAheadLog {
    std::uint64_t rollover_size = 0;
    Path directory;
};

struct NodeLimits {
    std::uint64_t disk_free_limit = 0;      // with less free space the node blocks its publishers
    std::uint64_t memory_headroom = 0;      // what it may still allocate below its high watermark
    std::vector<Path> directories = {};     // the data directory first
    std::optional<WriteAheadLog> log = {};  // none: the node has no quorum queue
};

// Whether two existing local paths are on the same disk, even through an overlay or a subvolume.
bool shares_space(const Path& directory, const Path& path);

// Whether an existing path is in memory or in a container's writable layer.
bool is_ephemeral(const Path& path);

// Parses what rabbit_hot_backup_compat:limits/0 returns. Nothing for any other text.
std::optional<NodeLimits> parse_node_limits(std::string_view text);

// Kept free above disk_free_limit: for the metadata store's write-ahead log of 64 MB, and for what
// is written between two checks.
inline constexpr std::uint64_t disk_margin = std::uint64_t{128} << 20U;

struct DiskReserve {
    std::uint64_t bytes = 0;    // 0: the node does not use the disk
    bool is_too_small = false;  // even the empty disk fits no full write-ahead log above the limit
};

// What must stay free on a disk of `total` bytes. `log_size` is the rollover size of the
// write-ahead log on it, or 0, and `log_used` is what its files take now.
DiskReserve disk_reserve(std::uint64_t total, std::uint64_t disk_free_limit, std::uint64_t log_size,
                         std::uint64_t log_used);

// The same for the disk of an existing local path. No reserve for any other path.
DiskReserve disk_reserve(const NodeLimits& node, const Path& path);

// An upper bound for all disks, without system calls.
std::uint64_t largest_disk_reserve(const NodeLimits& node);

}  // namespace hot_backup
