// Interruptible sleep: a wait that a signal ends (interrupt.hpp).
#pragma once

#include "sidecar/base/interrupt.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

namespace hot_backup {

// Throws Error interrupted.
inline void sleep_interruptibly(std::chrono::milliseconds time) {
    constexpr std::chrono::milliseconds step{100};
    const auto end = std::chrono::steady_clock::now() + time;
    for (auto now = std::chrono::steady_clock::now(); now < end;
         now = std::chrono::steady_clock::now()) {
        throw_if_interrupted();
        std::this_thread::sleep_for(std::min<std::chrono::steady_clock::duration>(step, end - now));
    }
}

}  // namespace hot_backup
