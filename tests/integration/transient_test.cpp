// Backups with --transient, compared with what the live queues deliver.
#include "tests/harness/second_act.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/queue_memory.hpp"

namespace transient_cases {

using namespace queue_memory;
using Catch::Contains;

namespace {

bool can_back_up_transient() {
    return tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0};
}

void skip_on_old_release() {
    if (!can_back_up_transient()) {
        skip("transient messages are backed up from RabbitMQ 3.13");
    }
}

// Messages [first, end); every fifth is persistent.
void send_mixed(const Broker& broker, const std::string& queue, std::size_t first,
                std::size_t end) {
    AmqpClient client(broker.amqp_port());
    client.disable_confirms();
    for (auto number = first; number < end; ++number) {
        client.send(
            "", queue, number == 1 ? "huge" + std::string(3'000'000, '.') : body_of(number),
            {.persistent = number % 5 == 4, .priority = static_cast<std::uint8_t>(number % 3)});
    }
}

}  // namespace

TEST_CASE("ready and unacknowledged transient messages are backed up and restored in order") {
    skip_on_old_release();
    const Scene scene;
    const std::map<std::string, AmqpTable> queues{{"default", {}},
                                                  {"version2", {{"x-queue-version", {2}}}},
                                                  {"priorities", {{"x-max-priority", {3}}}}};
    constexpr std::size_t messages = 1600;
    {
        AmqpClient consumer(scene.broker.amqp_port());
        for (const auto& [queue, arguments] : queues) {
            consumer.declare_queue(queue, {.arguments = arguments});
            // More than one page of the export.
            const std::uint16_t held = queue == "default" ? 1400 : 10;
            consumer.consume(queue, held);
            send_mixed(scene.broker, queue, 0, messages);
            for (std::uint16_t taken = 0; taken < held; ++taken) {
                REQUIRE(consumer.next_delivery(60s));
            }
            await_messages(scene.broker, queue, messages);
        }
        const auto created = scene.create({"--transient"});
        CHECK(created.at("warnings").empty());
        CHECK(created.at("coverage").at("transient_included") == 3 * messages * 4 / 5);
        CHECK(scene.restore({"--all", "--missing"}).line("summary").at("messages") == 0);
    }
    CHECK(scene.recorded("default").expected_transient == messages * 4 / 5);
    CHECK_THAT(scene.run({"search", "m1596."}).output, Contains("priorities"));
    for (const auto& [queue, arguments] : queues) {
        INFO(queue);
        const auto live = drain(scene.broker, queue);
        REQUIRE(live.size() == messages);
        CHECK(scene.backed_up(queue) == live);
        await_messages(scene.broker, queue, 0);
        scene.restore({"--queue", queue});
        CHECK(drain(scene.broker, queue) == live);
    }
    scene.run({"verify", "latest", "--boot"});

    CHECK_THAT(scene.restore({"--queue", "version2", "--boot"}, 1).line("error").dump(),
               Contains("discards the 1280 transient messages"));
    CHECK(drain(scene.broker, "version2").size() == messages / 5);
}

TEST_CASE("transient messages that a restart discarded do not come back") {
    skip_on_old_release();
    const Scene scene;
    AmqpClient(scene.broker.amqp_port()).declare_queue("orders");
    send_mixed(scene.broker, "orders", 0, 100);
    await_messages(scene.broker, "orders", 100);
    scene.broker.stop();
    scene.broker.start();
    send_mixed(scene.broker, "orders", 100, 150);
    await_messages(scene.broker, "orders", 70);
    scene.create({"--transient"});
    CHECK(scene.backed_up("orders") == drain(scene.broker, "orders"));
}

TEST_CASE("a standby follows transient messages, and names those that a backup omits") {
    skip_on_old_release();
    const Scene scene;
    Broker standby;
    const auto follow = [&] {
        return scene.run({"standby", "--into", standby.node(), "--once"}, 0, standby);
    };
    AmqpClient client(scene.broker.amqp_port());
    client.declare_queue("orders");
    send_mixed(scene.broker, "orders", 0, 50);
    await_messages(scene.broker, "orders", 50);
    scene.create();
    CHECK_THAT(follow().line("summary").at("omissions").dump(), Contains("orders (40)"));
    scene.create({"--transient"});
    CHECK(follow().line("summary").at("omissions").empty());

    REQUIRE(client.get("orders"));
    send_mixed(scene.broker, "orders", 50, 60);
    await_messages(scene.broker, "orders", 59);
    scene.create({"--transient"});
    const auto round = follow().line("round");
    CHECK(round.at("appended") == 10);
    CHECK(round.at("removed") == 1);

    standby.stop();
    standby.start();
    scene.run({"standby", "promote", "--into", standby.node()}, 0, standby);
    CHECK(drain(standby, "orders") == drain(scene.broker, "orders"));
    harness::second_act(standby);
}

TEST_CASE("transient messages that cannot be read are named, and their queue is unharmed") {
    const Scene scene;
    AmqpClient(scene.broker.amqp_port()).declare_queue("orders");
    send_mixed(scene.broker, "orders", 0, 10);
    await_messages(scene.broker, "orders", 10);
    const Patch patch(scene.broker, "rabbit_hot_backup_classic_compat",
                      "fields(_) -> error(layout).");
    const auto created = scene.create({"--transient"});
    CHECK_THAT(created.at("warnings").dump(),
               Contains("transient messages of queue orders") &&
                   Contains(can_back_up_transient() ? "kind of classic queue" : "RabbitMQ 3.13"));
    CHECK(created.at("coverage").at("transient_omitted") == 8);
    CHECK(scene.backed_up("orders").size() == 2);
    CHECK(drain(scene.broker, "orders").size() == 10);
}

}  // namespace transient_cases
