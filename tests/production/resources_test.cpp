// What backups cost a node: memory, its OOM score, pauses, and the hibernation of its queues.
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/queue_memory.hpp"

#include <sys/stat.h>

#include <fstream>
#include <regex>

namespace resources_cases {

using namespace queue_memory;
using Catch::Contains;

namespace {

bool is_recent_release() {
    return tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0};
}

std::string oom_score_of(pid_t process) {
    std::string score;
    std::ifstream("/proc/" + std::to_string(process) + "/oom_score_adj") >> score;
    return score;
}

void back_up_by_plugin(const Broker& broker) {
    const auto job = integration::start_backup(broker, broker.repository());
    REQUIRE(integration::wait_until_finished(broker, job).state == "done");
}

}  // namespace

TEST_CASE("the idle port program has the broker's OOM score") {
    const auto& broker = counting_broker();
    back_up_by_plugin(broker);
    CHECK(wait_for("the inherited score", [&] {
        return oom_score_of(broker.port_programs().at(0)) == oom_score_of(broker.pid());
    }));
}

TEST_CASE("an idle queue hibernates during constant backups, and is flushed after any change") {
    const Scene scene;
    const auto& broker = scene.broker;
    if (is_recent_release()) {
        set_hot_backup(broker, "message_log.queues", "idle");
    }
    AmqpClient client(broker.amqp_port());
    client.disable_confirms();
    client.declare_queue("idle");
    client.consume("idle", 10);
    // The cheapest changes, observed without a message to the queue.
    const auto await_count = [&](const char* count) {
        wait_for("a new count", [&] {
            return with_queue(
                       broker, "idle",
                       std::string("maps:get(messages, rabbit_hot_backup_activity:count(P)) =:= ") +
                           count)
                .is_atom("true");
        });
    };
    client.send("", "idle", "first");
    await_count("1");
    const auto change = [&](const std::function<void()>& action) {
        const auto reductions = [&] {
            return with_queue(broker, "idle", "element(2, process_info(P, reductions))")
                .as_unsigned()
                .value();
        };
        const auto before = reductions();
        action();
        wait_for("twice the threshold of reductions", [&] { return reductions() > before + 100; });
    };
    scene.create();
    change([&] { client.acknowledge(client.next_delivery(60s).value().tag); });
    await_count("0");
    scene.create();
    CHECK(scene.backed_up("idle").empty());

    client.send("", "idle", "second");
    await_count("1");
    wait_for("the queue to hibernate", [&] {
        back_up_by_plugin(broker);
        return with_queue(broker, "idle", "rabbit_hot_backup_classic_compat:is_hibernating(P)")
            .is_atom("true");
    });
    set_hot_backup(broker, "message_log.queues", "none");
}

TEST_CASE("transient messages are exported in bounded memory, or omitted near the watermark") {
    if (!is_recent_release()) {
        skip("transient messages are backed up from RabbitMQ 3.13");
    }
    const Scene scene;
    const auto& broker = scene.broker;
    AmqpClient client(broker.amqp_port());
    client.disable_confirms();
    client.declare_queue("images");
    client.consume("images", 200);
    for (int number = 0; number < 200; ++number) {
        client.send("", "images", std::string(1'000'000, 'x'), {.persistent = false});
        REQUIRE(client.next_delivery(60s));
    }
    broker.eval(R"(
        [garbage_collect(P) || P <- processes()],
        Base = erlang:memory(binary),
        Sample = fun Sample(Peak) -> receive Asker -> Asker ! {peak, Peak - Base}
                                     after 2 -> Sample(max(Peak, erlang:memory(binary))) end end,
        register(sampler, spawn(fun() -> Sample(Base) end)).)");
    CHECK(scene.create().at("coverage").at("transient_included") == 200);
    CHECK(broker.eval("sampler ! self(), receive {peak, Peak} -> Peak end.").as_unsigned().value() <
          12'000'000);

    std::optional<Patch> patch;
    patch.emplace(broker, "rabbit_hot_backup_compat", "memory_headroom() -> 1000000.");
    CHECK(scene.create().at("coverage").at("transient_included") == 200);
    client.send("", "images", "changed", {.persistent = false});
    await_messages(broker, "images", 201);
    const auto created = scene.create();
    CHECK(created.at("coverage").at("transient_omitted") == 201);
    CHECK_THAT(created.at("warnings").dump(), Contains("memory high watermark"));

    patch.emplace(broker, "rabbit_hot_backup_compat", "memory_headroom() -> 8000000.");
    CHECK(scene.create().at("coverage").at("transient_included") == 201);
}

TEST_CASE("scheduled backups back off when a hanging file operation makes every pause late") {
    const Broker broker;
    const auto fifo = broker.directory() / "fifo";
    REQUIRE(::mkfifo(fifo.c_str(), 0600) == 0);
    broker.eval("spawn(fun() -> file:open(\"" + fifo.string() + "\", [read, raw]) end), ok.");
    set_hot_backup(broker, "schedule", "@every 1s");
    wait_for("the backoff", [&] {
        return broker.log().find("have used their pause budget") != std::string::npos;
    });
    const auto log = broker.log();
    const std::regex late("paused for .*: late");
    // Each takes max_pause, 250 ms, of the 1,200 ms.
    CHECK(std::distance(std::sregex_iterator(log.begin(), log.end(), late), {}) <= 4);
    CHECK(std::ofstream(fifo).is_open());
}

}  // namespace resources_cases
