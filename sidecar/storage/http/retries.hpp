// Retries: repeats one request to object storage, with increasing backoff, until its deadline.
//
// The protocol client classifies each response and asks this class whether to retry.
#pragma once

#include "sidecar/storage/http/http_client.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <thread>

namespace hot_backup {

// Whether a request that got this HTTP status may succeed on retry.
bool is_transient_status(unsigned status);

// Tests replace it, so that they need not wait.
struct RetryClock {
    std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
    std::function<void(std::chrono::nanoseconds)> sleep = [](std::chrono::nanoseconds time) {
        std::this_thread::sleep_for(time);
    };
};

class Retries {
public:
    // `has_answered` is shared by all requests to one store. One that has never answered gets half
    // a minute, since its address is more likely to be wrong, or the longest duration that a
    // failure has stated.
    Retries(std::chrono::milliseconds patience, const std::atomic<bool>& has_answered,
            const std::function<void()>& while_waiting, RetryClock clock = {})
        : clock_(std::move(clock)),
          patience_(patience),
          has_answered_(has_answered),
          while_waiting_(while_waiting) {}

    // Calls `attempt` until it returns a response. An HttpFailure is retried, or rethrown with
    // `subject` prefixed to its message.
    HttpAnswer run(const std::string& subject,
                   const std::function<std::optional<HttpAnswer>()>& attempt);

    // Each after_*() function returns whether to retry, and waits first if necessary.
    bool after_transient_failure(std::optional<std::chrono::seconds> duration = {});
    // For an inconclusive response: allows only a few retries.
    bool after_doubt();
    // For a redirect or renewed credentials: allows a few immediate retries.
    bool after_detour();

private:
    using Clock = std::chrono::steady_clock;

    const RetryClock clock_;
    const Clock::time_point begin_ = clock_.now();
    const std::chrono::milliseconds patience_;
    const std::atomic<bool>& has_answered_;
    const std::function<void()>& while_waiting_;
    std::chrono::milliseconds next_pause_{50};
    std::chrono::milliseconds first_patience_{0};  // until the store has answered
    int doubts_ = 0;
    int detours_ = 0;
};

}  // namespace hot_backup
