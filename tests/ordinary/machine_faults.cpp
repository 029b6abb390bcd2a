// Replaces functions of the C library. It calls the kernel itself, which works in any linkage.
#include "tests/ordinary/machine_faults.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>

namespace {

const ordinary::MachineFaults* const faults = []() -> const ordinary::MachineFaults* {
    const char* path = std::getenv(ordinary::machine_faults_variable);
    const int file = path == nullptr ? -1 : ::open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return nullptr;
    }
    void* mapped = ::mmap(nullptr, sizeof(ordinary::MachineFaults), PROT_READ, MAP_SHARED, file, 0);
    ::close(file);
    return mapped == MAP_FAILED ? nullptr : static_cast<const ordinary::MachineFaults*>(mapped);
}();

bool is_off_site(int file) {
    std::array<char, 32> link{};
    std::array<char, 4096> path{};
    return std::snprintf(link.data(), link.size(), "/proc/self/fd/%d", file) > 0 &&
           ::readlink(link.data(), path.data(), path.size() - 1) > 0 &&
           std::strstr(path.data(), "/copies/") != nullptr;
}

int sync_slowly(long call, int file) {
    if (faults != nullptr && faults->sync_milliseconds > 0 && is_off_site(file)) {
        // A shorter delay also ends the waits that have begun.
        for (int waited = 0; waited < faults->sync_milliseconds; waited += 10) {
            ::usleep(10'000);
        }
    }
    return static_cast<int>(::syscall(call, file));
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t id, timespec* time) noexcept {
    const auto result = static_cast<int>(::syscall(SYS_clock_gettime, id, time));
    if (result == 0 && faults != nullptr && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)) {
        time->tv_sec -= faults->seconds_behind;
    }
    return result;
}

int gettimeofday(timeval* time, void* /*zone*/) noexcept {
    timespec now{};
    ::clock_gettime(CLOCK_REALTIME, &now);
    *time = {now.tv_sec, now.tv_nsec / 1000};
    return 0;
}

int fsync(int file) {
    return sync_slowly(SYS_fsync, file);
}

int fdatasync(int file) {
    return sync_slowly(SYS_fdatasync, file);
}

}  // extern "C"
