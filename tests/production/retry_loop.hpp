// A TTL retry loop: confirmed messages circle between NAME.work, whose consumer rejects them, and
// NAME.retry, where they expire. The broker holds all of them at all times, so a backup must too.
#pragma once

#include "tests/harness/broker.hpp"

#include <atomic>
#include <future>

namespace production {

struct LoopOptions {
    std::string name = "loop";
    std::string work_type = "classic";
    std::string retry_type = "classic";
    std::size_t body_size = 20;
    double rate = 50;  // dead letters a second, at random times: half rejected, half expired
};

class RetryLoop {
public:
    // Each queue is led by its broker. Returns once every message has been confirmed. The consumer
    // also gets 50 other confirmed messages a second, which make the work queue write.
    RetryLoop(const harness::Broker& work, const harness::Broker& retry, LoopOptions options);
    RetryLoop(const RetryLoop&) = delete;
    RetryLoop& operator=(const RetryLoop&) = delete;
    ~RetryLoop();

    // Ends the traffic and deletes the queues. Throws what the clients have thrown.
    void finish();
    std::uint64_t rejections() const { return rejections_; }
    // How many of the messages the backup has in neither queue.
    std::size_t missing(const std::filesystem::path& repository, const std::string& backup) const;

private:
    void consume();
    void publish_others() const;

    std::uint16_t port_;
    LoopOptions options_;
    std::size_t messages_;
    std::atomic<bool> stopped_ = false;
    std::atomic<std::uint64_t> rejections_ = 0;
    std::vector<std::future<void>> clients_;
};

}  // namespace production
