#include "sidecar/storage/node_limits.hpp"
#include "sidecar/base/environment.hpp"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>

namespace hot_backup {
namespace {

// An overlay, a Btrfs subvolume or a ZFS dataset is a device of its own, and still takes its space
// from another. These types never do.
bool owns_its_space(const Path& path) {
    struct statfs status {};
    return ::statfs(path.c_str(), &status) == 0 &&
           (status.f_type == EXT4_SUPER_MAGIC || status.f_type == XFS_SUPER_MAGIC ||
            status.f_type == TMPFS_MAGIC);
}

bool is_in_container() {
    return ::access("/.dockerenv", F_OK) == 0 || ::access("/run/.containerenv", F_OK) == 0 ||
           environment_value("KUBERNETES_SERVICE_HOST");
}

// The size of the write-ahead logs; 0 if this user cannot see them, which maximizes the reserve.
std::uint64_t size_of_logs(const Path& directory) {
    std::uint64_t bytes = 0;
    try {
        for (const auto& name : posix_file_system().list(directory)) {
            if (name.ends_with(".wal")) {
                bytes +=
                    posix_file_system().status(directory / name).value_or(FileStatus{}).taken();
            }
        }
    } catch (const Error&) {
        return 0;
    }
    return bytes;
}

}  // namespace

// Free space changes all the time, so one path is measured before and after the other.
bool shares_space(const Path& directory, const Path& path) {
    constexpr std::uint64_t tolerance = std::uint64_t{4} << 20U;
    try {
        const auto before = posix_file_system().space(directory);
        const auto space = posix_file_system().space(path);
        const auto after = posix_file_system().space(directory);
        const auto [least, most] = std::minmax(before.available, after.available);
        return space.device == before.device ||
               (least <= space.available + tolerance && space.available <= most + tolerance &&
                !(owns_its_space(directory) && owns_its_space(path)));
    } catch (const Error&) {
        return false;  // in another container, or in object storage
    }
}

bool is_ephemeral(const Path& path) {
    struct statfs status {};
    if (::statfs(path.c_str(), &status) != 0) {
        return false;
    }
    if (status.f_type == TMPFS_MAGIC || status.f_type == RAMFS_MAGIC ||
        status.f_type == OVERLAYFS_SUPER_MAGIC) {
        return true;
    }
    // Other storage drivers give the layer a FUSE mount, a subvolume or a dataset.
    return is_in_container() && !owns_its_space(path) &&
           posix_file_system().space(path).device == posix_file_system().space("/").device;
}

std::optional<NodeLimits> parse_node_limits(std::string_view text) {
    std::istringstream lines{std::string(text)};
    NodeLimits limits;
    if (!(lines >> limits.disk_free_limit >> limits.memory_headroom)) {
        return std::nullopt;
    }
    for (std::string line; std::getline(lines >> std::ws, line);) {
        std::istringstream words(line);
        std::string word;
        std::uint64_t size = 0;
        if (words >> word >> size && word == "wal" && std::getline(words >> std::ws, word)) {
            limits.log = {size, word};
        } else {
            limits.directories.emplace_back(line);
        }
    }
    return limits;
}

DiskReserve disk_reserve(std::uint64_t total, std::uint64_t disk_free_limit, std::uint64_t log_size,
                         std::uint64_t log_used) {
    // A limit beyond the size of the disk is how operators block publishers on purpose.
    const auto basic = disk_margin + (disk_free_limit < total ? disk_free_limit : 0);
    if (log_size > 0 && basic + log_size > total) {
        return {basic, true};  // no reserve could protect such a node
    }
    // Until Ra deletes a full log, it writes segments and the next log. That is much less than a
    // second log unless the queues keep a backlog, for which a small disk has no room anyway.
    const auto rollover = std::min(log_size, total / 8);
    return {basic + log_size - std::min(log_size, log_used) + rollover};
}

DiskReserve disk_reserve(const NodeLimits& node, const Path& path) {
    const auto is_shared = [&](const Path& directory) { return shares_space(directory, path); };
    const bool has_log = node.log && is_shared(node.log->directory);
    if (!has_log && std::ranges::none_of(node.directories, is_shared)) {
        return {};
    }
    return disk_reserve(posix_file_system().space(path).total, node.disk_free_limit,
                        has_log ? node.log->rollover_size : 0,
                        has_log ? size_of_logs(node.log->directory) : 0);
}

std::uint64_t largest_disk_reserve(const NodeLimits& node) {
    return node.disk_free_limit + disk_margin + (node.log ? 2 * node.log->rollover_size : 0);
}

}  // namespace hot_backup
