// Seeded random traffic on queues of every type, with the features that change what a queue holds.
// The seed fixes the choices; what a broker has delivered by then depends on timing.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"

#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

namespace transfer_tests {

class RandomTraffic {
public:
    // No message of a queue with a TTL lives longer.
    static constexpr std::chrono::milliseconds longest_ttl{2000};

    // Declares the queues in the vhost "/". Clients connect to any of the ports; the operator
    // uses `broker`, which outlives it.
    RandomTraffic(const harness::Broker& broker, std::vector<std::uint16_t> ports,
                  std::uint32_t seed);

    // One action of a publisher or an operator, and one of each consumer.
    void step();
    // Waits for the confirms, and leaves a consumer that holds a message of a quorum queue,
    // and a dead letter that waits in q.stuck.
    void settle();

    // For each queue, a number of messages that it cannot exceed.
    const std::map<std::string, std::uint64_t>& upper_bounds() const { return upper_bounds_; }

private:
    struct Consumer {
        std::unique_ptr<harness::AmqpClient> client;
        bool may_cancel = true;
        std::vector<std::uint64_t> held = {};  // delivery tags, ascending
    };

    void declare_queues();
    void alternate_consumers();
    void drop_messages();
    void publish(const std::string& queue, std::size_t count);
    void await_confirms();
    Consumer& take_next_message(const std::string& queue);
    void change_policy();
    void lose_connection();
    void add_consumer(const std::string& queue);
    void work(Consumer& consumer);
    void drain(const std::string& queue);
    std::string next_body();

    std::unique_ptr<harness::AmqpClient> connect();
    std::size_t below(std::size_t limit) { return random_() % limit; }
    bool chance(std::size_t percent) { return below(100) < percent; }
    template <class Value>
    Value one_of(const std::vector<Value>& values) {
        return values[below(values.size())];
    }

    const harness::Broker& broker_;
    std::vector<std::uint16_t> ports_;
    std::mt19937 random_;
    std::vector<std::string> published_to_;
    std::vector<std::string> consumed_from_;
    std::map<std::string, std::uint64_t> upper_bounds_;
    std::unique_ptr<harness::AmqpClient> publisher_;
    std::uint64_t unconfirmed_ = 0;  // the publisher's last message; 0: it is confirmed
    std::uint64_t bodies_ = 0;
    std::int32_t top_priority_ = 10;
    std::list<Consumer> consumers_;
};

}  // namespace transfer_tests
