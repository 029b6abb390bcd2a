// Ordered work: runs tasks on the spare cores, and completes them first in, first out.
//
// One thread uses it, and runs tasks too while it waits.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

namespace hot_backup {

class OrderedWork {
public:
    // The threads start at the first push().
    explicit OrderedWork(unsigned threads) : wanted_threads_(threads) {}

    unsigned threads() const noexcept { return wanted_threads_; }
    // What the task uses must outlive this object.
    void push(std::function<void()> task);
    // Waits for the oldest task. Returns false if it threw, in which case it has no result.
    bool pop();

private:
    struct Task {
        std::function<void()> run;
        std::optional<bool> succeeded = {};  // none: not finished
    };

    void start_threads();
    void run_next(std::unique_lock<std::mutex>& lock);

    unsigned wanted_threads_;
    std::mutex mutex_;
    std::condition_variable_any changed_;
    std::deque<Task> tasks_;
    std::size_t started_ = 0;            // of tasks_, from the front
    std::vector<std::jthread> threads_;  // last, so that they end first
};

}  // namespace hot_backup
