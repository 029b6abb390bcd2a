#include "sidecar/capture/parent_copy.hpp"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// Not in linux/magic.h.
constexpr std::uint64_t xfs_magic = 0x58465342;

constexpr std::array<std::uint64_t, 5> known_file_systems{
    EXT4_SUPER_MAGIC, xfs_magic, BTRFS_SUPER_MAGIC, TMPFS_MAGIC, OVERLAYFS_SUPER_MAGIC};

// This many bytes identify a log, because an entry has a timestamp, a number or a random ID.
constexpr std::uint64_t least_proof = 64;

// The state that a file with this status has; nothing where a clock was set to before 1970.
std::optional<FileState> to_state(const NodeFileStatus& status) {
    if (status.birth_ns < 0 || status.mtime_ns < 0 || status.ctime_ns <= 0) {
        return {};
    }
    return FileState{status.device, status.inode, static_cast<std::uint64_t>(status.birth_ns),
                     static_cast<std::uint64_t>(status.mtime_ns),
                     static_cast<std::uint64_t>(status.ctime_ns)};
}

bool is_same_file(const FileState& state, const NodeFileStatus& status) {
    return state.device == status.device && state.inode == status.inode &&
           state.birth_ns == static_cast<std::uint64_t>(status.birth_ns);
}

// Whether the sizes match. A backup stores only the used part of a preallocated log.
bool has_size(const FileEntry& earlier, const FileNow& now) {
    return now.rule == CopyRule::raft_log ? earlier.size <= now.status.size
                                          : earlier.size == now.status.size;
}

bool only_grows(const CopyTask& task) {
    switch (task.rule) {
        case CopyRule::append_only:
        case CopyRule::raft_log:
        case CopyRule::raft_segment:
        case CopyRule::truncated_log:
            return true;
        case CopyRule::message_store:
            return task.highest;
        default:
            return false;
    }
}

// The length of the file's prefix that is modified in place.
std::uint64_t front_of(const Descriptor& file, const NodeFileStatus& status, const CopyTask& task) {
    if (task.rule != CopyRule::raft_segment) {
        return 0;
    }
    const auto end = raft_index_end(read_string(file, task.path, 0, raft_header_size));
    return std::min(end.value_or(status.size), status.size);
}

// The number of extents that cover exactly the first `front` bytes; nothing if none ends there.
std::optional<std::size_t> extents_within(const std::vector<Extent>& extents, std::uint64_t front) {
    std::size_t count = 0;
    for (std::uint64_t size = 0; size < front; ++count) {
        if (count == extents.size()) {
            return {};
        }
        size += extents[count].size;
        if (size > front) {
            return {};
        }
    }
    return count;
}

bool has_same_end(const Descriptor& file, const CopyTask& task, std::size_t first,
                  std::size_t first_short) {
    const auto& extents = task.before->extents;
    std::uint64_t end = task.before->size;
    std::uint64_t proven = 0;
    for (std::size_t next = extents.size();
         next > first && (next > first_short || proven < least_proof); --next) {
        const Extent& extent = extents[next - 1];
        end -= extent.size;
        proven += extent.size;
        if (checksum(read_string(file, task.path, end, extent.size)) != extent.digest) {
            return false;
        }
    }
    return true;
}

// Null when the file does not begin with the copy.
std::shared_ptr<FileCopy> confirm(const Descriptor& file, const NodeFileStatus& status,
                                  const CopyTask& task, std::size_t block_size) {
    const FileCopy& before = *task.before;
    auto copy = std::make_shared<FileCopy>();
    copy->status = status;
    copy->extendable = true;
    copy->front = front_of(file, status, task);
    if (task.rule == CopyRule::truncated_log) {
        // Before anything else, as it is when such a file is copied.
        const std::string head = read_string(file, task.path, 0, std::min(head_size, before.size));
        copy->head_size = head.size();
        copy->head = checksum(head);
    }
    const auto front_extents = extents_within(before.extents, copy->front);
    if (!front_extents) {
        return nullptr;
    }
    copy->front_extents = *front_extents;
    const std::size_t kept = status.size > before.size
                                 ? begin_of_short_ones(before.extents, *front_extents, block_size,
                                                       status.size - before.size)
                                 : before.extents.size();
    if (!has_same_end(file, task, *front_extents, kept)) {
        return nullptr;
    }
    copy->extents.assign(before.extents.begin(),
                         before.extents.begin() + static_cast<std::ptrdiff_t>(kept));
    for (const Extent& extent : copy->extents) {
        copy->size += extent.size;
    }
    const std::uint64_t window = std::min(copy->size - copy->front, anchor_size);
    copy->anchor = checksum(read_string(file, task.path, copy->size - window, window));
    return copy;
}

}  // namespace

bool LocalFileSystems::has(const NodeFileStatus& status, const std::string& path) {
    if (const auto known = by_device_.find(status.device); known != by_device_.end()) {
        return known->second;
    }
    struct statfs file_system {};
    if (::statfs(path.c_str(), &file_system) != 0) {
        return false;
    }
    const auto type = static_cast<std::uint64_t>(file_system.f_type) & UINT32_MAX;
    return by_device_[status.device] = std::ranges::contains(known_file_systems, type);
}

std::shared_ptr<FileCopy> parent_copy(const FileEntry& earlier, const FileNow& now) {
    auto copy = std::make_shared<FileCopy>();
    copy->earlier = true;
    copy->up_to_date = false;
    copy->size = earlier.size;
    copy->read_at_ns = now.read_at_ns;
    copy->extents = earlier.extents;
    const bool is_there = std::ranges::none_of(
        copy->extents, [](const Extent& extent) { return extent.digest == Digest{}; });
    if (!now.trusted || !is_there || !earlier.state || !earlier.origin ||
        !is_same_file(*earlier.state, now.status)) {
        return copy;
    }
    copy->status = now.status;
    copy->extendable = true;
    copy->up_to_date = earlier.state == to_state(now.status) && has_size(earlier, now) &&
                       earlier.origin->mode == now.status.mode;
    return copy;
}

std::optional<FileState> state_of(const FileCopy& copy, std::chrono::nanoseconds settled) {
    auto state = to_state(copy.status);
    if (state &&
        std::max(copy.status.mtime_ns, copy.status.ctime_ns) > copy.read_at_ns - settled.count()) {
        state->mtime_ns = 0;
        state->ctime_ns = 0;
    }
    return state;
}

FileCopyPtr confirmed(const Descriptor& file, const NodeFileStatus& status, const CopyTask& task,
                      std::size_t block_size) {
    const FileCopyPtr& before = task.before;
    if (!before || !before->earlier || !before->extendable) {
        return before;
    }
    if (only_grows(task) && before->status.same_file(status) && before->size <= status.size) {
        if (auto copy = confirm(file, status, task, block_size)) {
            return copy;
        }
    }
    auto copy = std::make_shared<FileCopy>(*before);
    copy->extendable = false;
    return copy;
}

bool is_other_content(const FileCopy& earlier, const FileCopy& now) {
    const std::size_t count = std::min(earlier.extents.size(), now.extents.size());
    for (std::size_t index = 0; index < count; ++index) {
        const Extent& before = earlier.extents[index];
        const Extent& after = now.extents[index];
        if (before.size != after.size) {
            return false;
        }
        if (before.digest != after.digest && before.digest != Digest{}) {
            return true;
        }
    }
    return false;
}

}  // namespace hot_backup
