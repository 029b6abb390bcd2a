#include "sidecar/sandbox/resource_guard.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/sandbox/available_memory.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/scratch_location.hpp"

#include <algorithm>
#include <string>

namespace hot_backup {
namespace {

constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20U;
// A broker with little data takes about 170 MB.
constexpr std::uint64_t memory_of_a_broker = 192 * mebibyte;
// What may be allocated between two checks.
constexpr std::uint64_t check_margin = 64 * mebibyte;
constexpr std::uint64_t highest_memory_floor = 256 * mebibyte;
constexpr std::chrono::milliseconds check_interval{20};

constexpr const char* disk_hint =
    "Free disk space, or specify a directory on another disk with --scratch or TMPDIR. For jobs "
    "that the node runs, add `export TMPDIR=...` to its rabbitmq-env.conf.";
constexpr const char* memory_hint =
    "Raise the memory limit of the container or service, or run this command on another machine "
    "that can read the repository.";

}  // namespace

ResourceGuard::ResourceGuard(Path scratch, std::uint64_t bytes, std::size_t brokers)
    : scratch_(std::move(scratch)) {
    std::uint64_t headroom = 0;
    for (const auto& node : disk_guard().nodes()) {
        headroom += node.memory_headroom;
    }
    // A watermark often promises more than there is: RabbitMQ derives it from the machine's memory,
    // not the container's. The nodes then keep half of what is available.
    const auto available = available_memory();
    const auto reserve = std::max(check_margin, std::min(headroom, available / 2));
    const auto needed = brokers * memory_of_a_broker + (is_in_memory(scratch_) ? bytes : 0);
    if (available < needed + reserve) {
        throw Error(ErrorCode::failed,
                    "there is not enough memory to boot the backup: " + megabytes(available) +
                        " are available, " + megabytes(needed) + " are needed, and " +
                        megabytes(reserve) + " must remain free",
                    memory_hint);
    }
    memory_floor_ = std::min(reserve, highest_memory_floor);
}

std::optional<Error> ResourceGuard::find_shortage() const {
    if (const auto reason = disk_guard().shortage(posix_file_system(), scratch_, 0)) {
        return Error(ErrorCode::failed,
                     "the sandbox was stopped to protect the running node: in " +
                         scratch_.parent_path().string() + ", " + *reason,
                     disk_hint);
    }
    if (const auto available = available_memory(); available < memory_floor_) {
        return Error(
            ErrorCode::failed,
            "the sandbox was stopped because only " + megabytes(available) + " of memory were left",
            memory_hint);
    }
    return std::nullopt;
}

void ResourceGuard::check() const {
    {
        const std::lock_guard lock(mutex_);
        if (const auto time = std::chrono::steady_clock::now(); !shortage_ && time >= next_check_) {
            shortage_ = find_shortage();
            next_check_ = time + check_interval;
        }
    }
    throw_if_tripped();
}

std::function<void()> ResourceGuard::around(std::function<void()> interrupt) const {
    return [this, next = std::move(interrupt)] {
        check();
        if (next) {
            next();
        }
    };
}

void ResourceGuard::throw_if_tripped() const {
    const std::lock_guard lock(mutex_);
    if (shortage_) {
        throw Error(*shortage_);
    }
}

}  // namespace hot_backup
