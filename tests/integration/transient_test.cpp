// Backups of transient messages, compared with what the live queues deliver.
#include "tests/harness/second_act.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/queue_memory.hpp"

#include <ranges>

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

void await_hibernation(const Broker& broker, const std::string& queue) {
    wait_for(queue + " to hibernate", 120s, [&] {
        return with_queue(broker, queue, "rabbit_hot_backup_classic_compat:is_hibernating(P)")
            .is_atom("true");
    });
}

std::uint64_t reductions_of(const Broker& broker, const std::string& queue) {
    return with_queue(broker, queue, "element(2, process_info(P, reductions))")
        .as_unsigned()
        .value();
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
        const auto created = scene.create();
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

    CHECK_THAT(scene.restore({"--queue", "version2", "--boot", "--append"}, 1).line("error").dump(),
               Contains("discards the 1280 transient messages"));
    CHECK(drain(scene.broker, "version2").size() == messages / 5);
}

TEST_CASE("a backup stores only the transient messages that are new") {
    skip_on_old_release();
    const Scene scene;
    AmqpClient client(scene.broker.amqp_port());
    client.disable_confirms();
    client.declare_queue("jobs");
    client.consume("jobs", 5000);
    std::map<std::uint64_t, std::string> held;  // by delivery tag
    std::size_t number = 0;
    const auto publish = [&](std::size_t count) {
        for (std::size_t sent = 0; sent < count; ++sent) {
            const auto body = std::to_string(number++) + std::string(1000, '.');
            client.send("", "jobs", body, {.persistent = false});
            held[client.next_delivery(60s).value().tag] = without_padding(body);
        }
    };
    const auto back_up = [&] {
        await_messages(scene.broker, "jobs", held.size());
        const auto created = scene.create({"--compression", "none"});
        const auto bodies = held | std::views::values;
        CHECK(scene.backed_up("jobs") == Bodies(bodies.begin(), bodies.end()));
        return created.at("new_bytes").get<std::uint64_t>();
    };
    publish(2000);
    CHECK(back_up() > 2'000'000);
    for (int round = 0; round < 3; ++round) {
        for (const int position : {0, 1, 700, 1500}) {
            const auto message = std::next(held.begin(), position);
            client.acknowledge(message->first);
            held.erase(message);
        }
        publish(20);
        CHECK(back_up() < 150'000);
    }
}

TEST_CASE("an unchanged queue is not woken for its transient messages, but a changed one is") {
    skip_on_old_release();
    const Scene scene;
    const auto& broker = scene.broker;
    AmqpClient client(broker.amqp_port());
    client.disable_confirms();
    client.declare_queue("counted");
    broker.eval("application:set_env(rabbit, collect_statistics, none).");
    client.declare_queue("uncounted", {.arguments = {{"x-max-priority", {2}}}});
    broker.eval("application:set_env(rabbit, collect_statistics, coarse).");
    const std::vector<std::string> queues{"counted", "uncounted"};
    for (const auto& queue : queues) {
        client.send("", queue, "first", {.persistent = false});
        await_messages(broker, queue, 1);
    }
    scene.create();
    std::map<std::string, std::uint64_t> reductions;
    for (const auto& queue : queues) {
        await_hibernation(broker, queue);
        reductions[queue] = reductions_of(broker, queue);
    }
    CHECK(scene.create().at("coverage").at("transient_included") == 2);
    for (const auto& queue : queues) {
        CHECK(reductions_of(broker, queue) - reductions[queue] < 100);
        CHECK(scene.backed_up(queue) == Bodies{"first/5"});
        // The depth stays the same.
        REQUIRE(client.get(queue));
        client.send("", queue, "second", {.persistent = false});
        await_messages(broker, queue, 1);
    }
    for (const auto& queue : queues) {
        await_hibernation(broker, queue);
    }
    scene.create();
    for (const auto& queue : queues) {
        CHECK(scene.backed_up(queue) == Bodies{"second/6"});
    }
}

TEST_CASE("a queue that is declared again does not inherit the export of its predecessor") {
    skip_on_old_release();
    const Scene scene;
    AmqpClient client(scene.broker.amqp_port());
    client.disable_confirms();
    for (const std::string name : {"old", "new"}) {
        client.declare_queue("jobs");
        client.send("", "jobs", name + std::string(3000, '.'), {.persistent = false});
        await_messages(scene.broker, "jobs", 1);
        scene.create();
        CHECK(scene.backed_up("jobs") == Bodies{name + "/3003"});
        client.delete_queue("jobs");
    }
}

TEST_CASE("before RabbitMQ 3.13, the default warns of transient messages without degrading") {
    const Scene scene;
    AmqpClient(scene.broker.amqp_port()).declare_queue("orders");
    send_mixed(scene.broker, "orders", 2, 10);
    await_messages(scene.broker, "orders", 8);
    const Patch patch(scene.broker, "rabbit_hot_backup_classic_compat",
                      "can_read_memory() -> false.");
    const auto created = scene.create();
    CHECK(created.at("coverage").at("transient_requested") == false);
    CHECK(created.at("coverage").at("transient_omitted") == 6);
    CHECK(created.at("warnings").size() == 1);
    CHECK_THAT(scene.run({"list"}).output, !Contains("degraded"));
    scene.restore({"--queue", "orders", "--as", "copy"});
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
    scene.create();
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
    scene.create({"--no-transient"});
    CHECK_THAT(follow().line("summary").at("omissions").dump(), Contains("orders (40)"));
    scene.create();
    CHECK(follow().line("summary").at("omissions").empty());

    REQUIRE(client.get("orders"));
    send_mixed(scene.broker, "orders", 50, 60);
    await_messages(scene.broker, "orders", 59);
    scene.create();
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
    CHECK(scene.run({"messages", "latest", "--queue", "orders"}, 1).line("summary")["messages"] ==
          2);
    CHECK(drain(scene.broker, "orders").size() == 10);
}

}  // namespace transient_cases
