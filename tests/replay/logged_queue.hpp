// Logged queue: a queue of the site, with its clients and their ledger.
#pragma once

#include "tests/replay/site.hpp"
#include "tests/transfer/two_brokers.hpp"

namespace replay_tests {

using harness::AmqpClient;
using transfer_tests::moment;

struct LoggedQueue {
    // Declares it under a new name. In a cluster, a classic queue is by default on the second node,
    // and a quorum queue's leader on the third.
    explicit LoggedQueue(std::string queue_type, harness::AmqpTable arguments = {},
                         const harness::Broker* node = nullptr);

    void declare() const;
    void remove() const;
    void purge() const;
    void await_no_consumers() const;
    void await_depth(std::size_t messages) const;

    // These add to the ledger, and return the bodies. publish() leaves the messages in the queue.
    Texts publish(std::size_t messages, const std::string& label = "waiting");
    // A waiting consumer takes them. Every other one acknowledges manually, and requeues some.
    Texts pass(std::size_t messages = 20);
    Texts pass(const Texts& bodies, const std::function<void(const Texts&)>& send);
    Texts new_bodies(std::size_t messages, const std::string& label);

    // By default, since before the declaration, unless the options have --since or --as-of.
    Replay printed(Texts options = {}) const;
    // Restores into `target`, by default a new queue, and consumes that.
    Replay restored(Texts options = {}, const std::string& target = "replayed") const;
    Replay found(Texts options) const;

    void check(const Replay& replay, std::optional<Interval> at_risk = {}) const;

    std::string type;
    std::string name;
    harness::QueueOptions declaration;
    const harness::Broker* home;
    std::string since;
    Ledger ledger;
    std::size_t numbered = 0;
    bool acknowledges = false;
};

using Queues = std::vector<LoggedQueue>;

// A classic and a quorum queue.
Queues both_types(const harness::AmqpTable& arguments = {});
// Passes messages through each queue, and then has RabbitMQ discard its write-ahead logs.
void traffic(Queues& queues);
// Calls `fault` while publishers and consumers have messages in flight.
void traffic_during(Queues& queues, const std::function<void()>& fault);
void check_exactly(const Replay& replay, const Texts& bodies);
void check_printed(const Queues& queues, const Texts& options = {},
                   std::optional<Interval> at_risk = {});
// Checks that a new period has no gap, whatever happened before.
void check_recovery(Queues& queues);

}  // namespace replay_tests
