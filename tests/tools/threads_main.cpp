// The smallest program that uses the threads of libstdc++. Unlike the product, it needs none of
// the pthread functions for another reason, so a static link must be told to include them.
#include <condition_variable>
#include <mutex>
#include <thread>

int main() {
    std::mutex mutex;
    std::condition_variable changed;
    bool has_run = false;
    const std::jthread other([&] {
        const std::scoped_lock lock(mutex);
        has_run = true;
        changed.notify_one();
    });
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return has_run; });
}
