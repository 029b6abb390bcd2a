// Commands that the plugin starts reach their node through their port.
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/management/support.hpp"

#include <catch2/catch.hpp>

namespace shared_port_cases {

using namespace management_tests;

TEST_CASE("a restore that the plugin starts does not connect to its node") {
    auto& broker = managed_broker();
    const auto user = make_user(broker, "shared_port", {"administrator"});
    harness::AmqpClient client(broker.amqp_port());
    client.declare_queue("shared_port");
    // Longer than a pipe's buffer, and made of the byte that starts a packet.
    const std::string body(3'000'000, '\xff');
    client.publish("", "shared_port", body);
    const auto id = make_backup(user);
    client.delete_queue("shared_port");

    const harness::Port closed;
    const auto set_epmd_port = [&](const std::string& port) {
        broker.eval(R"(os:putenv("ERL_EPMD_PORT", ")" + port + "\").");
    };
    set_epmd_port(std::to_string(closed.number()));
    const auto job = run_job(user, "/backups/" + id + "/restore", {{"queues", {"//shared_port"}}});
    set_epmd_port(broker.client_environment().at("ERL_EPMD_PORT").value());

    INFO(job.dump());
    CHECK(job.at("result").at("messages") == 1);
    CHECK((client.get("shared_port") == body));
    client.delete_queue("shared_port");
}

}  // namespace shared_port_cases
