#include "sidecar/storage/lease.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <future>

namespace hot_backup {

std::chrono::milliseconds time_since_boot() {
    timespec time{};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return std::chrono::seconds(time.tv_sec) + std::chrono::milliseconds(time.tv_nsec / 1'000'000);
}

std::optional<std::chrono::seconds> time_since_written(const std::filesystem::path& path) {
    // The server stamps the file with its own time, which also works on a full disk.
    const std::array<timespec, 2> times{{{0, UTIME_NOW}, {0, UTIME_OMIT}}};
    const bool stamped =
        ::utimensat(AT_FDCWD, path.c_str(), times.data(), AT_SYMLINK_NOFOLLOW) == 0;
    struct stat status {};
    if (::lstat(path.c_str(), &status) != 0) {
        return std::nullopt;
    }
    const auto current = stamped ? std::max(status.st_atime, status.st_ctime) : std::time(nullptr);
    return std::chrono::seconds(current - status.st_mtime);
}

std::jthread repeat_in_background(std::chrono::milliseconds interval, std::function<bool()> step) {
    return std::jthread([interval, run = std::move(step)](const std::stop_token& stop) {
        std::promise<void> stopping;
        const auto stopped = stopping.get_future();
        const std::stop_callback wake(stop, [&] { stopping.set_value(); });
        while (stopped.wait_for(interval) == std::future_status::timeout) {
            try {
                if (!run()) {
                    return;
                }
            } catch (const std::exception&) {
                // The storage may be back by the next attempt.
            }
        }
    });
}

}  // namespace hot_backup
