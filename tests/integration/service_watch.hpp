// Proves that a broker serves while something is done to it, and that no client waits for longer
// than the documentation allows.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/integration/stall_watch.hpp"

#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <vector>

namespace integration {

// A client that repeats a round of requests from its construction until stop(), and times each.
class TimedClient {
public:
    using Request = std::function<void(harness::AmqpClient&)>;

    TimedClient(const harness::Broker& broker, std::vector<Request> round);

    unsigned rounds() const noexcept { return rounds_; }
    // Returns how much longer than usual each request took. Throws Error if one failed.
    std::vector<Wait> stop();

private:
    void run(const std::stop_token& stop, std::uint16_t port);

    std::vector<Request> round_;
    std::atomic<unsigned> rounds_ = 0;
    std::vector<Wait> requests_;  // the thread's until it has ended
    std::string failure_;         // as above
    std::jthread thread_;         // last: it uses the members above
};

// Two clients: one publishes with confirms and gets its messages back, the other declares and
// deletes a queue.
class ServiceWatch {
public:
    explicit ServiceWatch(const harness::Broker& broker);

    // Waits until some more rounds are done. Throws Error when that takes half a minute.
    void wait_until_it_serves() const;
    // Of the slower client, so far.
    unsigned rounds() const noexcept;
    const StallWatch& stalls() const noexcept { return stalls_; }

    // Runs an action during which clients may wait for a reason other than a backup. Their
    // requests must still succeed.
    void excuse(const std::string& reason, const std::function<void()>& action);

    // Asserts that no request failed or waited for too long. A case that raises the node's
    // `max_pause` names that value, which then bounds only the lock on metadata.
    void finish(Duration max_pause_of_lock = max_pause);
    // For controls: asserts nothing, and returns the wait for a message with the smallest margin.
    JudgedWait finish_unchecked();

private:
    std::vector<Wait> without_excused(std::vector<Wait> waits) const;

    std::string node_;
    std::vector<Wait> excused_;
    StallWatch stalls_;
    TimedClient messages_;
    TimedClient metadata_;
};

// The reason for waits while a plugin is enabled or disabled.
inline const std::string changing_plugins = "RabbitMQ loads or purges code";

}  // namespace integration
