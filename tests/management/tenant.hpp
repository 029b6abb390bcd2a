// Tenant: a client of a new vhost on the shared broker.
#pragma once

#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/management/support.hpp"

namespace management_tests {

struct Tenant : harness::AmqpClient {
    explicit Tenant(const std::string& vhost) : AmqpClient(port_with(vhost), vhost) {}

    static std::uint16_t port_with(const std::string& vhost) {
        harness::add_vhost(managed_broker(), vhost);
        return managed_broker().amqp_port();
    }

    void fill(const std::string& queue, const std::vector<std::string>& bodies) {
        declare_queue(queue);
        for (const auto& body : bodies) {
            publish("", queue, body);
        }
    }
};

}  // namespace management_tests
