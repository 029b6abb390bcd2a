#include "sidecar/base/spare_cores.hpp"

#include <sched.h>
#include <algorithm>
#include <atomic>

namespace hot_backup {
namespace {

std::atomic<int> max_cores_in_use = 8;

}  // namespace

unsigned spare_cores() {
    cpu_set_t cores{};
    const int count = ::sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : 1;
    return static_cast<unsigned>(std::clamp(count, 1, max_cores_in_use.load()) - 1);
}

void leave_spare_cores() {
    max_cores_in_use = 1;
}

}  // namespace hot_backup
