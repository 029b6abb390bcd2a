// A publisher that goes on without waiting for each confirm, and knows how long each took.
#pragma once

#include "tests/harness/amqp_client.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace bench {

// A message from its publication to its confirm.
struct Confirmed {
    std::chrono::system_clock::time_point at;  // of the confirm
    double latency = 0;                        // seconds
};

class Publisher {
public:
    // Of persistent messages with bodies of this size, of which `window` may be unconfirmed.
    Publisher(std::uint16_t port, std::size_t body_size, std::size_t window = 200)
        : client_(port), body_(body_size, 'b'), window_(window) {}

    // So many messages wait for their confirm that no further one should be sent.
    bool is_full() const noexcept { return sent_.size() >= window_; }
    // Of the messages from now on.
    void set_body(std::string body) { body_ = std::move(body); }
    // Another body of the same size, which neither compresses nor is like any before.
    void randomize_body();
    void send(const std::string& exchange, const std::string& key);
    // Takes the confirms that come within that time.
    void take_confirms(std::chrono::milliseconds time, std::vector<Confirmed>* into = nullptr);
    // Until all messages are confirmed.
    void wait();

private:
    using Clock = std::chrono::steady_clock;

    void settle(std::uint64_t number, std::vector<Confirmed>* into);

    harness::AmqpClient client_;
    std::string body_;
    std::size_t window_;
    std::mt19937_64 random_{std::random_device()()};
    std::uint64_t first_ = 1;                            // the number of the first in sent_
    std::deque<std::optional<Clock::time_point>> sent_;  // none: confirmed
};

}  // namespace bench
