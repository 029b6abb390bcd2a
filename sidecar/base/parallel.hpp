// Parallel loop: runs the same task, mostly I/O waits and parsing, for many files of a repository.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <exception>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

namespace hot_backup {

// Calls `work(index)` for each index below `count`, in any order, and in parallel if there are
// many. `at_once` is FileSystem::reads_at_once(). An exception is rethrown after all threads end.
template <class Work>
void for_each_index(std::size_t count, unsigned at_once, const Work& work) {
    constexpr std::size_t worth_a_thread = 128;
    constexpr std::size_t most_threads = 4;  // a broker runs beside this
    std::atomic<std::size_t> next = 0;
    std::mutex mutex;
    std::exception_ptr failure;
    const auto run = [&] {
        try {
            for (std::size_t index = next++; index < count; index = next++) {
                work(index);
            }
        } catch (...) {
            next = count;
            const std::lock_guard lock(mutex);
            failure = failure ? failure : std::current_exception();
        }
    };
    std::vector<std::jthread> threads;
    const std::size_t processors = std::max(std::thread::hardware_concurrency(), 1U);
    const std::size_t useful = at_once > 0
                                   ? std::min<std::size_t>(at_once, count)
                                   : std::min({processors, most_threads, count / worth_a_thread});
    try {
        for (std::size_t number = 1; number < useful; ++number) {
            threads.emplace_back(run);
        }
    } catch (const std::system_error&) {
        // The limit of threads is reached: those that run do the work.
    }
    run();
    threads.clear();
    if (failure) {
        std::rethrow_exception(failure);
    }
}

}  // namespace hot_backup
