// The flush before the pause, and the queues' own counts as a witness of it.
#include "tests/harness/administration.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/queue_memory.hpp"

#include <future>

namespace flush_cases {

using namespace queue_memory;
using Catch::Contains;

namespace {

void fill_without_confirms(const Broker& broker, const std::string& queue, std::size_t count,
                           const AmqpTable& arguments = {}) {
    AmqpClient client(broker.amqp_port());
    client.disable_confirms();
    client.declare_queue(queue, {.arguments = arguments});
    keep_awake(broker, queue);
    for (std::size_t number = 1; number <= count; ++number) {
        client.send("", queue, body_of(number),
                    {.priority = static_cast<std::uint8_t>(number % 3)});
    }
    await_messages(broker, queue, count);
}

}  // namespace

TEST_CASE("a busy classic queue is backed up without confirms, and without what was acknowledged") {
    const Scene scene;
    const std::map<std::string, AmqpTable> queues{{"default", {}},
                                                  {"version2", {{"x-queue-version", {2}}}},
                                                  {"priorities", {{"x-max-priority", {3}}}}};
    AmqpClient client(scene.broker.amqp_port());
    for (const auto& [queue, arguments] : queues) {
        fill_without_confirms(scene.broker, queue, 30, arguments);
    }
    scene.create();
    for (const auto& [queue, arguments] : queues) {
        CHECK(scene.backed_up(queue).size() == 30);
        for (int taken = 0; taken < 10; ++taken) {
            REQUIRE(client.get(queue));
        }
        await_messages(scene.broker, queue, 20);
    }
    CHECK(scene.create().at("warnings").empty());
    for (const auto& [queue, arguments] : queues) {
        CHECK(scene.backed_up(queue) == drain(scene.broker, queue));
    }
}

TEST_CASE("without the flush, show, a restore and the drill report the shortfall") {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 10, 0}) {
        skip("only version 2 of classic queues defers its writes indefinitely");
    }
    const Scene scene;
    fill_without_confirms(scene.broker, "orders", 6, {{"x-queue-version", {2}}});
    {
        const Patch patch(scene.broker, "rabbit_hot_backup_classic_compat", "sync(_, _) -> ok.");
        scene.create();
    }
    CHECK(scene.shown("orders").at("shortfall") == 6);
    CHECK_THAT(scene.restore({"--queue", "orders", "--as", "copy"}, 1).line("error").dump(),
               Contains("orders in vhost / held at least 6 messages, but the backup has 0"));
    scene.run({"messages", "latest", "--queue", "orders"}, 1);
    const auto difference = scene.run({"verify", "latest", "--boot"}, 3).line("difference");
    CHECK(difference.at("name") == "orders");
    CHECK(difference.at("expected") == 6);

    // The plugin flushes a queue again only after it has changed.
    AmqpClient client(scene.broker.amqp_port());
    client.disable_confirms();
    client.send("", "orders", body_of(8));
    await_messages(scene.broker, "orders", 7);
    scene.create();
    CHECK_FALSE(scene.shown("orders").contains("shortfall"));
}

TEST_CASE("a queue that does not respond is named, and does not stop the backup") {
    const Scene scene;
    fill_without_confirms(scene.broker, "stuck", 3);
    fill_without_confirms(scene.broker, "healthy", 3);
    suspend_queue(scene.broker, "stuck");
    const auto created = scene.create();
    resume_queue(scene.broker, "stuck");

    CHECK_THAT(created.at("warnings").dump(), Contains("queue stuck") && !Contains("healthy"));
    CHECK(scene.shown("stuck").at("unflushed") == true);
    CHECK(scene.backed_up("healthy").size() == 3);
    // Nothing proves that it had no transient messages, which backups include from 3.13.
    const int status = tested_version() < hot_backup::RabbitmqVersion{3, 13, 0} ? 0 : 1;
    CHECK_THAT(scene.restore({"--queue", "stuck", "--dry-run"}, status).output,
               Contains("did not respond to the flush"));
    CHECK(drain(scene.broker, "stuck").size() == 3);
}

TEST_CASE("the queues of a shared store that cannot be flushed are named") {
    const Scene scene;
    fill_without_confirms(scene.broker, "orders", 7);
    const Patch patch(scene.broker, "rabbit_hot_backup_classic_compat",
                      "sync_stores(_, _) -> exit(noproc).");
    CHECK_THAT(scene.create().at("warnings").dump(), Contains("queue orders"));
    CHECK(scene.shown("orders").at("unflushed") == true);
}

TEST_CASE("a hibernating queue is counted, but not woken") {
    const Scene scene;
    AmqpClient client(scene.broker.amqp_port());
    client.disable_confirms();
    client.declare_queue("idle");
    for (std::size_t number = 0; number < 5; ++number) {
        client.send("", "idle", body_of(number), {.persistent = number < 3});
    }
    await_messages(scene.broker, "idle", 5);
    const auto hibernating_since = [&] {
        return with_queue(scene.broker, "idle",
                          "[{_, Metrics, _}] = ets:lookup(queue_metrics, amqqueue:get_name(Q)), "
                          "process_info(P, current_function) =:= {current_function, {erlang, "
                          "hibernate, 3}} "
                          "andalso proplists:get_value(idle_since, Metrics)")
            .as_unsigned();
    };
    const auto since = wait_for("the queue to hibernate", 120s, hibernating_since);
    scene.create({"--no-transient"});
    CHECK(hibernating_since() == since);
    CHECK(scene.backed_up("idle").size() == 3);
    CHECK(scene.recorded("idle").expected == 3U);
    CHECK(scene.shown("idle").at("transient_omitted") == 2);
    CHECK_THAT(scene.restore({"--queue", "idle", "--as", "copy"}).output,
               Contains("omits 2 transient messages of queue idle") && Contains("--transient"));
}

TEST_CASE("a quorum queue's own count is recorded") {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        skip("quorum queues are counted from RabbitMQ 3.13");
    }
    const Scene scene;
    AmqpClient client(scene.broker.amqp_port());
    client.declare_queue("quorum", {.arguments = {{"x-queue-type", {"quorum"}}}});
    for (std::size_t number = 0; number < 20; ++number) {
        client.publish("", "quorum", body_of(number));
    }
    scene.create();
    CHECK(scene.recorded("quorum").held_persistent == 20U);
    CHECK(scene.recorded("quorum").expected > 0U);
}

TEST_CASE("messages that are dead-lettered between the flush and the pause are in their target") {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 10, 0}) {
        skip("RabbitMQ counts dead letters from 3.10");
    }
    const Scene scene;
    fill_without_confirms(scene.broker, "dead", 0);
    fill_without_confirms(
        scene.broker, "source", 4,
        {{"x-dead-letter-exchange", {""}}, {"x-dead-letter-routing-key", {"dead"}}});
    AmqpClient client(scene.broker.amqp_port());
    client.consume("source", 1);
    const auto reject_one = [&](std::size_t dead) {
        client.nack(client.next_delivery(60s).value().tag, false);
        await_messages(scene.broker, "dead", dead);
    };
    reject_one(1);
    // Holds the backup after its first flush.
    const Patch patch(scene.broker, "rabbit_hot_backup_metadata",
                      "write_all([#{dead_lettered := _} | _] = Items, Sink) -> "
                      "  [receive go -> persistent_term:put(gate, open) end "
                      "   || persistent_term:get(gate, shut) =:= shut, register(gate, self())], "
                      "  original_write_all(Items, Sink); "
                      "write_all(Items, Sink) -> original_write_all(Items, Sink).");
    auto created = std::async([&] { return scene.create({"--no-transient"}); });
    wait_for("the flush", 60s,
             [&] { return scene.broker.eval("is_pid(whereis(gate)).").is_atom("true"); });
    reject_one(2);
    scene.broker.eval("gate ! go.");
    const auto summary = created.get();
    CHECK(summary.at("coverage").at("dead_letters_at_risk") == 0);
    CHECK(summary.at("coverage").at("dead_letters_validated") == true);
    CHECK(scene.backed_up("dead").size() == 2);
    CHECK(scene.backed_up("source").size() == 2);
}

}  // namespace flush_cases
