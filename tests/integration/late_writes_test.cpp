// State that RabbitMQ keeps in memory and writes later: a backup has it.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <set>
#include <sstream>
#include <thread>
#include <vector>

namespace late_writes_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;

namespace {

erlang::Term late_writes(const Broker& broker, const std::string& function,
                         std::vector<erlang::Term> arguments = {}) {
    return broker.call("late_writes_probe", function, std::move(arguments));
}

struct Node {
    explicit Node(BrokerOptions options = {}) : broker(with_protocols(std::move(options))) {
        load_module(broker, source_path("tests/integration/late_writes_probe.erl"));
    }

    BrokerOptions with_protocols(BrokerOptions options) const {
        options.plugins = {"rabbitmq_mqtt", "rabbitmq_recent_history_exchange",
                           "rabbitmq_consistent_hash_exchange", "rabbitmq_jms_topic_exchange"};
        options.configuration =
            "mqtt.listeners.tcp.1 = 127.0.0.1:" + std::to_string(mqtt.number()) + "\n";
        if (has_streams()) {
            options.plugins.emplace_back("rabbitmq_stream");
            options.configuration +=
                "stream.listeners.tcp.1 = 127.0.0.1:" + std::to_string(stream.number()) + "\n";
        }
        return options;
    }

    Process clients(const std::string& command) const {
        std::vector<std::string> arguments{source_path("tests/integration/late_writes_clients.py"),
                                           command, std::to_string(broker.amqp_port()),
                                           std::to_string(mqtt.number())};
        if (has_streams()) {
            arguments.push_back(std::to_string(stream.number()));
        }
        return {"/usr/bin/python3", arguments};
    }

    Port mqtt;
    Port stream;
    Broker broker;
};

// With Khepri, plugins' Mnesia tables are in no checkpoint.
const Node& shared_node() {
    static const Node node({.metadata_store = metadata_stores().back()});
    return node;
}

nlohmann::json back_up(const Broker& broker) {
    const auto made = create_backup(broker, broker.repository());
    INFO(made.output << made.error_output);
    REQUIRE(made.exit_code == 0);
    return made.line("summary");
}

hot_backup::Timestamp time_of(const nlohmann::json& text) {
    return hot_backup::parse_timestamp(text.get<std::string>()).value();
}

int rounds_before(const Process& traffic, hot_backup::Timestamp time) {
    std::istringstream lines(traffic.output());
    int last = 0;
    std::int64_t microseconds = 0;
    for (int round = 0;
         lines >> round >> microseconds && microseconds < time.time_since_epoch().count();) {
        last = round;
    }
    return last;
}

// The node as a restore of the newest backup makes it.
// Without a clean start, so that any shutdown file would be from the backup.
void restore(const Broker& broker, const std::filesystem::path& repository,
             const std::filesystem::path& base) {
    std::filesystem::create_directory(base);
    const auto restored = run_cli({"restore", "latest", "--target-dir", base / broker.node(),
                                   "--repository", repository.string(), "--crash-recovery"});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
}

void check_delayed(const Broker& original, const Broker& booted, hot_backup::Timestamp instant) {
    const auto microseconds = static_cast<std::uint64_t>(instant.time_since_epoch().count());
    const auto confirmed = late_writes(original, "written_before", {erlang::integer(microseconds)})
                               .as_unsigned()
                               .value();
    CHECK(confirmed > 0);
    const auto delayed = late_writes(booted, "delayed");
    const auto last = delayed.element(1)->as_unsigned().value();
    CHECK(delayed.element(0)->as_unsigned() == last);
    // One more may have been in flight.
    CHECK(last >= confirmed);
    CHECK(last <= confirmed + 1);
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

TEST_CASE("a backup under steady light traffic has every kind of deferred write") {
    const Broker& broker = shared_node().broker;
    auto traffic = shared_node().clients("run");
    wait_for("30 rounds", 3min,
             [&] { return !traffic.running() || rounds_before(traffic, hot_backup::now()) >= 30; });
    late_writes(broker, "start_delaying");
    AmqpClient client(broker.amqp_port());
    client.declare_queue("new", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
    client.publish("", "new", "its Raft server has a name");
    const auto backup = back_up(broker);
    late_writes(broker, "stop_delaying");
    INFO(traffic.error_output());
    REQUIRE(traffic.running());
    traffic.signal(SIGKILL);

    const TempDir files;
    const auto directory = files / "base" / broker.node();
    restore(broker, broker.repository(), files / "base");
    CHECK(late_writes(broker, "raft_term", {erlang::binary(directory.string())})
              .as_unsigned()
              .value() > 0);
    for (const auto& file : std::filesystem::recursive_directory_iterator(directory)) {
        const std::set<std::string> of_shutdown{"recovery.dets", "clean.dot", "msg_store_index.ets",
                                                "file_summary.ets"};
        CHECK_FALSE(of_shutdown.contains(file.path().filename()));
    }
    const Node booted({.hot_backup = false, .data = files / "base", .node = broker.node()});
    if (can_check_streams()) {
        wait_for_streams(booted.broker);
    }
    const Result inspected = booted.clients("inspect").wait(3min);
    INFO(inspected.output << inspected.error_output);
    REQUIRE(inspected.exit_code == 0);
    CHECK(AmqpClient(booted.broker.amqp_port()).get("new"));

    const auto instant = time_of(backup.at("instant"));
    const auto started = time_of(backup.at("started"));
    const auto found = nlohmann::json::parse(inspected.output);
    for (const auto& [kind, round] : found.items()) {
        INFO(kind);
        if (kind == "jms_routes" && metadata_store(broker) == "khepri") {
            continue;  // RabbitMQ 4.2.5 loses them at any restart; 3.13.7 restores them
        }
        if (kind == "session_qos0" || (kind == "history" && metadata_store(broker) == "mnesia")) {
            CHECK(round == 0);  // a restart loses them too
        } else if (kind == "retained" || kind == "session_from_amqp") {
            CHECK(round >= rounds_before(traffic, started));  // flushed
        } else {
            CHECK(round >= rounds_before(traffic, instant));
        }
    }
    check_delayed(broker, booted.broker, instant);
    // QoS 0 messages are transient, which a backup includes from RabbitMQ 3.13.
    if (broker.version() >= hot_backup::RabbitmqVersion{3, 13, 0}) {
        CHECK(backup.at("coverage").at("transient_included") >= rounds_before(traffic, started));
    } else {
        CHECK_THAT(backup.at("warnings").dump(), Catch::Contains("mqtt-subscription-session_qos0"));
    }
}

TEST_CASE("a backup warns of retained messages that it cannot flush") {
    const Broker& broker = shared_node().broker;
    const auto warnings = [&] { return back_up(broker).at("warnings").dump(); };
    const auto use_store = [&](const std::string& store) {
        broker.eval(
            "application:set_env(rabbitmq_mqtt, retained_message_store, "
            "rabbit_mqtt_retained_msg_store_" +
            store + ").");
    };
    CHECK_THAT(warnings(), !Catch::Contains("retained"));
    use_store("ets");
    CHECK_THAT(warnings(), Catch::Contains("retained MQTT messages are not in the backup"));
    use_store("dets");

    late_writes(
        broker, "retain",
        {erlang::integer(shared_node().mqtt.number()), erlang::binary("a"), erlang::binary("b")});
    late_writes(broker, "inflate_retained");
    CHECK_THAT(warnings(), Catch::Contains("more than 32 MiB of retained"));
}

// No test: integration.late_writes "[measure]"
TEST_CASE("how long the retained messages of MQTT take to be written", "[.measure]") {
    const Node node;
    const Broker& broker = node.broker;
    AmqpClient client(broker.amqp_port());
    client.declare_queue("measured");
    const auto number = erlang::integer(node.mqtt.number());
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
