// From RabbitMQ 4.3, the messages that a follower has held can return as delayed retries.
#include "tests/harness/live_queues.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/wait.hpp"
#include "tests/standby/support.hpp"

#include <catch2/catch.hpp>

namespace delayed_retry_cases {

using namespace harness;
using namespace standby_test;

TEST_CASE("delayed retries neither stop a standby nor outlast its promotion") {
    Broker primary({.await = false});
    const Broker standby;
    primary.await();
    AmqpClient client(primary.amqp_port());
    // The delay grows with each return, so a message that was held twice gets behind the others.
    declare(client, "work", "quorum",
            {{"x-delayed-retry-type", {std::string("all")}},
             {"x-delayed-retry-min", {3'600'000}},
             {"x-delayed-retry-max", {36'000'000}}});
    // Without confirms, several arrive in one millisecond: their times do not identify them.
    client.disable_confirms();
    auto expected = numbers(1, 10);
    for (const auto& body : expected) {
        client.send("", "work", body);
    }
    client.consume("work", 10);
    std::map<std::string, std::uint64_t> tags;
    while (tags.size() < expected.size()) {
        const auto delivery = client.next_delivery(default_deadline).value();
        tags[delivery.body] = delivery.tag;
    }
    const auto process = [&](const std::string& body) {
        client.acknowledge(tags.at(body));
        std::erase(expected, body);
        await_depth(primary, "work", expected.size());
        back_up(primary);
    };
    const auto follow = [&](std::vector<std::string> options) {
        options.insert(options.end(), {"--once", "-r", primary.repository()});
        return expect_standby(standby, options).at("round");
    };
    back_up(primary);
    follow({});

    process("2");
    CHECK(follow({}).at("removed") == 1);
    process("4");
    const auto compared = follow({"--check-interval", "0s"});
    CHECK(compared.at("removed") == 1);
    CHECK(compared.at("appended") == 0);
    process("1");
    follow({});

    INFO("the promotion holds messages itself");
    process("7");
    CHECK(expect_standby(standby, {"promote", "--keep-deadlines"}).at("round").at("removed") == 1);
    CHECK_THAT(drain(standby, "work"), Catch::UnorderedEquals(expected));
    second_act(standby);
}

}  // namespace delayed_retry_cases
