#include "sidecar/controller/event_loop.hpp"

#include <algorithm>

namespace hot_backup::controller {

Instant EventLoop::run(Instant now) {
    now_ = now;
    for (;;) {
        if (error_) {
            std::rethrow_exception(std::exchange(error_, {}));
        }
        const auto ready = std::ranges::find_if(waits_, &Wait::await_ready);
        if (ready == waits_.end()) {
            break;
        }
        const auto task = (*ready)->task_;
        waits_.erase(ready);
        task.resume();
    }
    auto earliest = Instant::max();
    for (const auto* wait : waits_) {
        earliest = std::min(earliest, wait->deadline_);
    }
    return earliest;
}

void TaskGroup::spawn(Task<> task) {
    tasks_.remove_if([](const Task<>& earlier) { return earlier.has_ended(); });
    tasks_.push_back(supervise(std::move(task)));
    tasks_.back().start();
}

Task<> TaskGroup::supervise(Task<> task) {
    try {
        co_await task;
    } catch (...) {
        loop_.error_ = std::current_exception();
    }
}

}  // namespace hot_backup::controller
