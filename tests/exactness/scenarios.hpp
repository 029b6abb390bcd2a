// Scenarios: the queues of the steady traffic, and how their clients behave.
#pragma once

#include "tests/exactness/verdict.hpp"
#include "tests/harness/amqp_client.hpp"

namespace exactness {

// A virtual host has its own shared message store, which the other clients' confirms do not flush.
inline constexpr const char* steady_vhost = "steady";

// `confirmed_backlog` only refills an empty queue. Those messages are on disk, so an
// acknowledgement that is not written brings one back.
enum class Publisher { unconfirmed, confirmed, transactional, confirmed_backlog };
enum class Removal { none, acknowledge, reject, expire };

struct Scenario {
    std::string name;
    std::string type = "classic";
    harness::AmqpTable arguments = {};
    Publisher publisher = Publisher::unconfirmed;
    Removal removal = Removal::acknowledge;
    bool large_messages = false;
    std::uint8_t highest_priority = 0;
    std::string dead_letter_type = {};  // of the target queue; empty: there is none
    bool at_least_once = false;

    QueueName queue() const { return {steady_vhost, name}; }
    QueueName dead_letter_queue() const { return {steady_vhost, "dead " + name}; }
    // With those that follow from the other fields.
    harness::AmqpTable all_arguments() const;
};

// All that the RabbitMQ under test supports.
std::vector<Scenario> scenarios();

}  // namespace exactness
