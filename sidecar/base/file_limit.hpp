// File limit: lets the process hold as many files open as the system allows it.
#pragma once

#include <sys/resource.h>

namespace hot_backup {

// A failure shows later, as the error of the open() that exceeds the limit.
inline void raise_file_limit() noexcept {
    struct rlimit limit {};
    if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        ::setrlimit(RLIMIT_NOFILE, &limit);
    }
}

}  // namespace hot_backup
