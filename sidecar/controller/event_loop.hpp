// Event loop: runs the controller's tasks on one thread, in a reproducible order.
//
// A task runs until it waits, so tasks share data without locks. The loop has no clock of its own:
// its owner passes the time, which lets a test play a month in seconds.
#pragma once

#include "sidecar/controller/task.hpp"

#include <chrono>
#include <functional>
#include <list>
#include <vector>

namespace hot_backup::controller {

using Duration = std::chrono::milliseconds;
// On a monotonic clock.
using Instant = std::chrono::time_point<std::chrono::steady_clock, Duration>;

class EventLoop {
public:
    using Condition = std::function<bool()>;

    // Its result is whether the condition holds.
    class Wait {
    public:
        Wait(EventLoop& loop, Condition condition, Instant deadline)
            : loop_(loop), condition_(std::move(condition)), deadline_(deadline) {}
        Wait(const Wait&) = delete;
        Wait& operator=(const Wait&) = delete;
        ~Wait() { std::erase(loop_.waits_, this); }

        bool await_ready() const { return holds() || loop_.now() >= deadline_; }
        void await_suspend(std::coroutine_handle<> task) {
            task_ = task;
            loop_.waits_.push_back(this);
        }
        bool await_resume() const { return holds(); }

    private:
        friend class EventLoop;

        bool holds() const { return condition_ && condition_(); }

        EventLoop& loop_;
        Condition condition_;
        Instant deadline_;
        std::coroutine_handle<> task_;
    };

    explicit EventLoop(Instant now = {}) : now_(now) {}

    Instant now() const { return now_; }
    // The condition is tested whenever a task has run, so it must be cheap.
    Wait until(Condition condition, Instant deadline = Instant::max()) {
        return {*this, std::move(condition), deadline};
    }
    Wait sleep(Duration time) { return {*this, {}, now_ + time}; }

    // Runs the tasks until all of them wait, and returns the earliest deadline. Rethrows the
    // exception that has ended a spawned task.
    Instant run(Instant now);

private:
    friend class TaskGroup;

    Instant now_;
    std::vector<Wait*> waits_;
    std::exception_ptr error_;
};

// Owns tasks that nothing awaits. Declare it after the data that they use.
class TaskGroup {
public:
    explicit TaskGroup(EventLoop& loop) : loop_(loop) {}

    // The task runs until its first wait before this returns.
    void spawn(Task<> task);

private:
    Task<> supervise(Task<> task);

    EventLoop& loop_;
    std::list<Task<>> tasks_;
};

}  // namespace hot_backup::controller
