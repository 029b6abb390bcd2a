#include "sidecar/base/ordered_work.hpp"

#include <system_error>

namespace hot_backup {

void OrderedWork::push(std::function<void()> task) {
    start_threads();
    const std::lock_guard lock(mutex_);
    tasks_.push_back({std::move(task)});
    changed_.notify_one();
}

bool OrderedWork::pop() {
    std::unique_lock lock(mutex_);
    while (!tasks_.front().succeeded.has_value()) {
        if (started_ < tasks_.size()) {
            run_next(lock);
        } else {
            changed_.wait(lock);
        }
    }
    const bool succeeded = tasks_.front().succeeded == true;
    tasks_.pop_front();
    --started_;
    return succeeded;
}

void OrderedWork::start_threads() try {
    while (threads_.size() < wanted_threads_) {
        threads_.emplace_back([this](const std::stop_token& stop) {
            std::unique_lock lock(mutex_);
            while (changed_.wait(lock, stop, [this] { return started_ < tasks_.size(); }) &&
                   !stop.stop_requested()) {
                run_next(lock);
            }
        });
    }
} catch (const std::system_error&) {
    // The limit of threads is reached. pop() works without any.
    wanted_threads_ = static_cast<unsigned>(threads_.size());
}

void OrderedWork::run_next(std::unique_lock<std::mutex>& lock) {
    Task& task = tasks_[started_++];
    lock.unlock();
    bool succeeded = true;
    try {
        task.run();
    } catch (const std::exception&) {
        succeeded = false;
    }
    lock.lock();
    task.succeeded = succeeded;
    changed_.notify_all();
}

}  // namespace hot_backup
