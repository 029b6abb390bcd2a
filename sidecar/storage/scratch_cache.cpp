#include "sidecar/storage/scratch_cache.hpp"

#include "sidecar/base/cache_size.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/lease.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// The headroom covers what other processes write between two checks.
constexpr std::chrono::milliseconds scratch_check_interval{50};
constexpr std::uint64_t scratch_headroom = std::uint64_t{128} << 20;

constexpr const char* scratch_limit_variable = "RABBITMQ_HOT_BACKUP_SCRATCH_LIMIT";

std::uint64_t scratch_limit() {
    const auto text = environment_value(scratch_limit_variable);
    if (!text) {
        return UINT64_MAX;
    }
    if (const auto bytes = parse_size(*text)) {
        return *bytes;
    }
    throw Error(ErrorCode::usage, "invalid size \"" + *text + "\" in " + scratch_limit_variable,
                "Specify a size such as 2GB, or 0 to use no scratch space.");
}

Error lack_of_space_in(const Path& directory) {
    return {ErrorCode::failed, "there is not enough free space in " + directory.string(),
            "Set TMPDIR to a directory on a larger disk. If given, --scratch overrides it."};
}

}  // namespace

void ScratchCache::configure(const ScratchOptions& options, Notice notice) {
    if (options.use != ScratchUse::none) {
        scratch_limit();  // reports an invalid value before the command starts
    }
    clear();
    const std::lock_guard lock(mutex_);
    options_ = options;
    notice_ = std::move(notice);
    notice_thread_ = std::this_thread::get_id();
}

void ScratchCache::offer(const Digest& digest, std::string_view content) {
    constexpr int reads_of_one_count = 2;  // the scan of a Raft log, and its replay
    const std::lock_guard lock(mutex_);
    if (options_.use == ScratchUse::none || entries_.contains(digest.bytes)) {
        return;
    }
    offered_bytes_ += content.size();
    const bool is_reread = ++times_offered_[digest.bytes] > reads_of_one_count;
    try {
        if (is_worth_storing(is_reread)) {
            store(digest, content);
        }
    } catch (const Error& error) {
        has_failed_ = true;
        drop(error);
    }
    if (is_reread) {
        count_rereading(content.size());
    }
}

bool ScratchCache::is_worth_storing(bool is_reread) const {
    constexpr std::uint64_t negligible_bytes = std::uint64_t{4} << 20;
    const bool is_needed_again = options_.use == ScratchUse::at_once || is_reread;
    return !has_failed_ && is_needed_again && offered_bytes_ > cache_size(negligible_bytes);
}

void ScratchCache::count_rereading(std::uint64_t size) {
    constexpr std::uint64_t notable_bytes = std::uint64_t{100} << 20;
    reread_bytes_ += size;
    const bool can_tell = notice_ && std::this_thread::get_id() == notice_thread_;
    if (obstacle_ && can_tell && reread_bytes_ > notable_bytes) {
        const auto notice = std::exchange(notice_, {});
        notice("Reading is slow without scratch space: " + std::string(obstacle_->what()) + ". " +
               obstacle_->hint());
    }
}

// With a limit, the user has said how much space is safe to take.
void ScratchCache::require_known_reserves() {
    const auto node = guard_.find_unguarded_node();
    if (node && !environment_value(scratch_limit_variable)) {
        throw Error(ErrorCode::failed, "the disk limit of the local node " + *node + " is unknown",
                    "Provide that node's cookie and enable the plugin there, or set " +
                        std::string(scratch_limit_variable) + " to a size that is safe to use.");
    }
}

void ScratchCache::store(const Digest& digest, std::string_view content) {
    if (directory_.empty()) {
        require_known_reserves();
        directory_ = scratch_directory_on_disk(options_.directory);
    }
    const auto new_size = (file_ ? file_->size() : 0) + content.size();
    if (new_size > scratch_limit()) {
        obstacle_ = Error(ErrorCode::failed, std::string(scratch_limit_variable) + " is reached",
                          "Raise it if the disk has room.");
        return;
    }
    // A restore writes as much again, often to the same disk.
    if (spare_space() < content.size() + new_size + 2 * scratch_headroom) {
        obstacle_ = lack_of_space_in(directory_);
        return;
    }
    if (!watcher_.joinable()) {
        watcher_ = repeat_in_background(scratch_check_interval, [this] {
            watch_disk();
            return true;
        });
    }
    if (!file_) {
        file_.emplace(directory_);
    }
    entries_.emplace(digest.bytes, file_->append(content));
}

// If no node has answered, one in another container may still use the disk.
std::uint64_t ScratchCache::spare_space() {
    constexpr std::uint64_t max_assumed_reserve = std::uint64_t{16} << 30;
    const auto nodes = guard_.nodes();
    const auto space = posix_file_system().space(directory_);
    auto reserve = nodes.empty() ? std::min(space.total / 10, max_assumed_reserve) : 0;
    for (const auto& node : nodes) {
        reserve = std::max(reserve, disk_reserve(node, directory_).bytes);
    }
    return space.available - std::min(space.available, reserve);
}

void ScratchCache::watch_disk() {
    const std::lock_guard lock(mutex_);
    try {
        if (file_ && spare_space() < scratch_headroom) {
            drop(lack_of_space_in(directory_));
        }
    } catch (const Error& error) {
        drop(error);
    }
}

bool ScratchCache::contains(const Digest& digest) {
    const std::lock_guard lock(mutex_);
    return entries_.contains(digest.bytes);
}

std::optional<std::uint64_t> ScratchCache::read(const Digest& digest, ByteRange range,
                                                std::string& pages) {
    const std::lock_guard lock(mutex_);
    const auto entry = entries_.find(digest.bytes);
    if (entry == entries_.end() || range.offset + range.size > entry->second.size) {
        return std::nullopt;
    }
    try {
        return file_->read(entry->second, range, pages);
    } catch (const Error& error) {
        has_failed_ = true;
        drop(error);
        return std::nullopt;
    }
}

void ScratchCache::clear() {
    const std::lock_guard lock(mutex_);
    entries_.clear();
    file_.reset();
    obstacle_.reset();
    directory_.clear();
    reread_bytes_ = 0;
    has_failed_ = false;
    offered_bytes_ = 0;
    times_offered_.clear();
}

bool ScratchCache::make_room_at(const Path& path) {
    const std::lock_guard lock(mutex_);
    if (!file_ || !shares_space(directory_, path)) {
        return false;
    }
    drop(lack_of_space_in(directory_));
    return true;
}

std::string ScratchCache::obstacle() {
    const std::lock_guard lock(mutex_);
    return obstacle_ ? obstacle_->what() : "";
}

void ScratchCache::drop(const Error& reason) {
    entries_.clear();
    file_.reset();
    obstacle_ = reason;
}

// The guard is constructed first, so it outlives the watcher.
ScratchCache& scratch_cache() {
    static ScratchCache cache(disk_guard());
    return cache;
}

}  // namespace hot_backup
