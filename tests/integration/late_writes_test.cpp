// State that RabbitMQ keeps in memory and writes later: a backup has it.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <thread>
#include <vector>

namespace late_writes_cases {

using namespace harness;
using namespace integration;

namespace {

constexpr int topics = 20;

std::string topic(int number) {
    return "orders/" + std::to_string(number);
}

erlang::Term late_writes(const Broker& broker, const std::string& function,
                         std::vector<erlang::Term> arguments = {}) {
    return broker.call("late_writes_probe", function, std::move(arguments));
}

BrokerOptions with_mqtt(const Port& port) {
    return {.plugins = {"rabbitmq_mqtt"},
            .configuration =
                "mqtt.listeners.tcp.1 = 127.0.0.1:" + std::to_string(port.number()) + "\n"};
}

// The node as a restore of the newest backup makes it.
void restore(const Broker& broker, const std::filesystem::path& repository,
             const std::filesystem::path& base) {
    std::filesystem::create_directory(base);
    const auto restored = run_cli({"restore", "latest", "--target-dir", base / broker.node(),
                                   "--repository", repository.string()});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
}

using Milliseconds = std::chrono::duration<double, std::milli>;

// How long `client` waits for each confirm of a persistent message while `work` runs.
template <class Work>
std::vector<double> confirm_times(AmqpClient& client, const Work& work) {
    std::atomic<bool> done = false;
    std::vector<double> times;
    std::thread publisher([&] {
        while (!done) {
            const auto begin = std::chrono::steady_clock::now();
            client.publish("", "measured", std::string(100, 'x'));
            times.push_back(Milliseconds(std::chrono::steady_clock::now() - begin).count());
        }
    });
    work();
    done = true;
    publisher.join();
    std::ranges::sort(times);
    return times;
}

void print_times(const char* when, const std::vector<double>& times) {
    std::printf("  confirms %s: %zu, median %.2f ms, 99 %% within %.2f ms, longest %.2f ms\n", when,
                times.size(), times[times.size() / 2], times[times.size() * 99 / 100],
                times.back());
}

}  // namespace

TEST_CASE("retained messages of MQTT are in a backup, also when they change all the time") {
    const Port port;
    const Broker broker(with_mqtt(port));
    load_module(broker, source_path("tests/integration/late_writes_probe.erl"));
    const auto number = erlang::integer(port.number());
    late_writes(broker, "keep_retaining", {number});
    for (int n = 0; n < topics; ++n) {
        late_writes(broker, "retain",
                    {number, erlang::binary(topic(n)), erlang::binary(std::to_string(n))});
    }
    const TempDir files;
    const auto made = create_backup(broker, files / "repository");
    INFO(made.output << made.error_output);
    REQUIRE(made.exit_code == 0);

    restore(broker, files / "repository", files / "base");
    const Port other;
    auto options = with_mqtt(other);
    options.hot_backup = false;
    options.data = files / "base";
    options.node = broker.node();
    const Broker booted(options);
    load_module(booted, source_path("tests/integration/late_writes_probe.erl"));
    for (int n = 0; n < topics; ++n) {
        INFO(topic(n));
        CHECK(late_writes(booted, "retained",
                          {erlang::integer(other.number()), erlang::binary(topic(n))}) ==
              erlang::binary(std::to_string(n)));
    }
}

TEST_CASE("messages that a plugin keeps in Mnesia without a sync are in a backup, to the last") {
    // With Khepri they are beside the metadata, and in no checkpoint.
    const Broker broker({.metadata_store = metadata_stores().back()});
    load_module(broker, source_path("tests/integration/late_writes_probe.erl"));
    late_writes(broker, "start_delaying");
    const TempDir files;
    const auto made = create_backup(broker, files / "repository");
    INFO(made.output << made.error_output);
    REQUIRE(made.exit_code == 0);
    late_writes(broker, "stop_delaying");
    const auto instant =
        hot_backup::parse_timestamp(made.line("summary").at("instant").get<std::string>());
    REQUIRE(instant);
    const auto confirmed =
        late_writes(
            broker, "written_before",
            {erlang::integer(static_cast<std::uint64_t>(instant->time_since_epoch().count()))})
            .as_unsigned()
            .value();
    CHECK(confirmed > 0);

    restore(broker, files / "repository", files / "base");
    const Broker booted({.hot_backup = false, .data = files / "base", .node = broker.node()});
    load_module(booted, source_path("tests/integration/late_writes_probe.erl"));
    const auto delayed = late_writes(booted, "delayed");
    const auto last = delayed.element(1)->as_unsigned().value();
    CHECK(delayed.element(0)->as_unsigned() == last);
    // The one that was on its way may be there.
    CHECK(last >= confirmed);
    CHECK(last <= confirmed + 1);
}

// No test: integration.late_writes "[measure]"
TEST_CASE("how long the retained messages of MQTT take to be written", "[.measure]") {
    const Port port;
    const Broker broker(with_mqtt(port));
    load_module(broker, source_path("tests/integration/late_writes_probe.erl"));
    AmqpClient client(broker.amqp_port());
    client.declare_queue("measured");
    const auto number = erlang::integer(port.number());
    constexpr int rounds = 20;
    for (const std::uint64_t messages : {1000U, 100'000U}) {
        broker.call("late_writes_probe", "retain_many",
                    {number, erlang::integer(messages), erlang::integer(90)},
                    std::chrono::minutes(10));
        std::vector<double> times;
        const auto flush = [&](bool write) {
            for (int round = 0; round < rounds; ++round) {
                // One that has changed is enough: the table is written as a whole.
                late_writes(broker, "retain",
                            {number, erlang::binary("changed"), erlang::binary("x")});
                if (write) {
                    const auto taken = broker.eval(
                        "element(1, timer:tc(rabbit_hot_backup_late_writes, flush, [])).");
                    times.push_back(static_cast<double>(taken.as_unsigned().value()) / 1000);
                }
            }
        };
        const auto without = confirm_times(client, [&] { flush(false); });
        const auto during = confirm_times(client, [&] { flush(true); });
        std::ranges::sort(times);
        const auto bytes = broker.eval(
            "lists:sum([dets:info(T, file_size) || T <- "
            "rabbit_hot_backup_compat:retained_messages()]).");
        std::printf("%lu retained messages, tables of %lu bytes: median %.1f ms, longest %.1f ms\n",
                    messages, bytes.as_unsigned().value(), times[rounds / 2], times.back());
        print_times("without it", without);
        print_times("meanwhile ", during);
    }
}

}  // namespace late_writes_cases
