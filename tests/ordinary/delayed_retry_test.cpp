// From RabbitMQ 4.3, a returned message can wait for a delayed retry. RabbitMQ then reports it as
// neither ready nor unacknowledged, but counts it against the length limit.
#include "tests/harness/live_queues.hpp"
#include "tests/harness/wait.hpp"
#include "tests/ordinary/incident.hpp"

#include <catch2/catch.hpp>

namespace delayed_retry_cases {
namespace {

using namespace ordinary;
using Catch::Contains;
using harness::AmqpClient;

void publish_many(AmqpClient& client, const std::string& body, int count) {
    for (int sent = 0; sent < count; ++sent) {
        client.publish("", "retried", body);
    }
}

// Returns when the broker's statistics show them.
void delay_messages(const harness::Broker& node, std::uint16_t count) {
    {
        AmqpClient consumer(node.amqp_port());
        consumer.consume("retried", count);
        for (int taken = 0; taken < count; ++taken) {
            REQUIRE(consumer.next_delivery(harness::default_deadline));
        }
    }
    const auto delayed = harness::lookup_queue("/", "retried") + R"(
        lists:sum([N || {_, Metrics, _} <- ets:lookup(queue_metrics, amqqueue:get_name(Q)),
                        {messages_delayed, N} <- Metrics]).)";
    harness::wait_for("the delayed retries",
                      [&] { return node.eval(delayed).as_unsigned() == count; });
}

}  // namespace

TEST_CASE("delayed retries are counted, so that undo evicts no live message") {
    Incident incident;
    const auto& node = incident.node();
    AmqpClient client(node.amqp_port());
    client.declare_queue("retried", {.arguments = {{"x-queue-type", {std::string("quorum")}},
                                                   {"x-max-length", {10}},
                                                   {"x-delayed-retry-type", {std::string("all")}},
                                                   {"x-delayed-retry-min", {3'600'000}}}});
    publish_many(client, "purged", 6);
    node.eval(harness::lookup_queue("/", "retried") + "{ok, 6} = rabbit_amqqueue:purge(Q).");
    publish_many(client, "delayed", 7);
    delay_messages(node, 7);
    incident.back_up();

    CHECK_THAT(incident.type("restore --queue retried --if-empty", 1), Contains("7 messages"));

    publish_many(client, "live", 2);
    CHECK_THAT(incident.type("undo retried", 1), Contains("--allow-eviction"));
    CHECK(harness::depth_of(node, "retried") == 9U);
    CHECK(client.get("retried") == "live");
    CHECK(client.get("retried") == "live");
}

}  // namespace delayed_retry_cases
