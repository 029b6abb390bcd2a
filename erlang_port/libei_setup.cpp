#include "erlang_port/libei_setup.hpp"

#include <ei.h>

#include <algorithm>

namespace erlang {

bool start_libei(rlim_t descriptors) {
    rlimit original{};
    if (::getrlimit(RLIMIT_NOFILE, &original) != 0) {
        return false;
    }
    const rlimit for_libei{std::min(descriptors, original.rlim_max), original.rlim_max};
    ::setrlimit(RLIMIT_NOFILE, &for_libei);
    const bool started = ei_init() == 0;
    ::setrlimit(RLIMIT_NOFILE, &original);
    return started;
}

}  // namespace erlang
