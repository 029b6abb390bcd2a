// Thread priority: lets the broker's work go first, without starving the caller.
#pragma once

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace hot_backup {

// Gives the calling thread, and those that it starts, the lowest best-effort I/O priority and this
// niceness (0: as it is). Where that is not allowed, nothing changes.
inline void lower_priority(unsigned niceness) {
    constexpr int of_a_thread = 1;                   // IOPRIO_WHO_PROCESS
    constexpr int lowest_best_effort = 2 << 13 | 7;  // IOPRIO_CLASS_BE
    ::syscall(SYS_ioprio_set, of_a_thread, 0, lowest_best_effort);
    if (niceness > 0) {
        ::setpriority(PRIO_PROCESS, static_cast<id_t>(::syscall(SYS_gettid)),
                      static_cast<int>(niceness));
    }
}

}  // namespace hot_backup
