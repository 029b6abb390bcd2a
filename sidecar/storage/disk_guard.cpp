#include "sidecar/storage/disk_guard.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/storage/scratch_cache.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace hot_backup {

void DiskGuard::protect(NodeLimits node) {
    const std::lock_guard lock(mutex_);
    inquiry_ = {};
    lister_ = {};
    nodes_ = {std::move(node)};
}

void DiskGuard::inquire_by(Inquiry inquiry, NodeLister lister) {
    const std::lock_guard lock(mutex_);
    inquiry_ = std::move(inquiry);
    lister_ = std::move(lister);
}

void DiskGuard::name_node(const std::string& node) {
    const std::lock_guard lock(mutex_);
    if (!node.empty() && named_.insert(node).second) {
        unasked_.push_back(node);
    }
}

std::vector<NodeLimits> DiskGuard::nodes() {
    const std::lock_guard lock(mutex_);
    for (const auto& name : std::exchange(unasked_, {})) {
        ask(name);
    }
    return nodes_;
}

std::optional<std::string> DiskGuard::find_unguarded_node() {
    nodes();  // a named node may answer only to its full name
    const std::lock_guard lock(mutex_);
    std::optional<std::string> unguarded;
    for (const auto& name : lister_ ? lister_() : std::vector<std::string>()) {
        if (!answered_.contains(name) && !ask(name)) {
            unguarded = name;
        }
    }
    return unguarded;
}

bool DiskGuard::ask(const std::string& node) {
    auto limits = inquiry_ ? inquiry_(node) : std::nullopt;
    if (!limits) {
        return false;
    }
    nodes_.push_back(std::move(*limits));
    answered_.insert(node.substr(0, node.find('@')));
    return true;
}

std::optional<std::string> DiskGuard::shortage(FileSystem& file_system, const Path& path,
                                               std::uint64_t bytes) {
    const auto space = file_system.space(path);
    const auto left = space.available - std::min(space.available, bytes);
    std::uint64_t reserve = 0;
    for (const auto& node : space.total > 0 ? nodes() : std::vector<NodeLimits>()) {
        if (left < largest_disk_reserve(node)) {
            reserve = std::max(reserve, disk_reserve(node, path).bytes);
        }
    }
    if (space.available >= bytes && left >= reserve) {
        return std::nullopt;
    }
    if (scratch_cache().make_room_at(path)) {
        return shortage(file_system, path, bytes);
    }
    return megabytes(space.available) + " are free" +
           (bytes > 0 ? ", " + megabytes(bytes) + " are needed" : "") +
           (reserve > 0 ? ", and " + megabytes(reserve) +
                              " must remain free for the running node, which uses the same disk "
                              "(disk_free_limit and write-ahead logs)"
                        : "");
}

void DiskGuard::require(FileSystem& file_system, const Path& path, std::uint64_t bytes,
                        const std::string& purpose, const std::string& hint) {
    if (const auto reason = shortage(file_system, path, bytes)) {
        throw SystemError(ENOSPC, Error(ErrorCode::failed,
                                        "there is not enough space " + purpose + ": " + *reason,
                                        hint, ErrorCause::no_space));
    }
}

void DiskGuard::before_write(const Path& file, std::uint64_t bytes) {
    constexpr std::uint64_t bytes_between_checks = std::uint64_t{4} << 20U;
    unchecked_bytes_ += bytes;
    if (unchecked_bytes_ < bytes_between_checks) {
        return;
    }
    unchecked_bytes_ = 0;
    // An open file may have lost its name, and its directory may have been renamed.
    const auto directory = std::filesystem::absolute(file).parent_path();
    if (!nodes().empty() && posix_file_system().status(directory)) {
        require(posix_file_system(), directory, bytes, "to write " + file.string(),
                "Free space on this disk, or choose a location on another one.");
    }
}

DiskGuard& disk_guard() {
    static DiskGuard guard;
    return guard;
}

}  // namespace hot_backup
