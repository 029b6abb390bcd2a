// `restore --into` and the state of RabbitMQ's plugins, as the clients of each protocol see it; and
// the count after a restore.
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/retained_store.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/standby/support.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <future>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace protocol_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpClient;
using Words = std::vector<std::string>;

struct Node {
    harness::Port mqtt;
    harness::Port stomp;
    harness::Broker broker{harness::BrokerOptions{
        .plugins = {"rabbitmq_mqtt", "rabbitmq_stomp", "rabbitmq_consistent_hash_exchange",
                    "rabbitmq_recent_history_exchange"},
        .configuration = "mqtt.listeners.tcp.1 = 127.0.0.1:" + std::to_string(mqtt.number()) +
                         "\nstomp.listeners.tcp.1 = 127.0.0.1:" + std::to_string(stomp.number()) +
                         "\n"}};
};

const Node& shared_node() {
    static const Node node;
    return node;
}

// A backup of the shared node as it is now.
class Backup {
public:
    Backup() {
        const auto created = harness::create_backup(broker_, directory_ / "repository");
        INFO(created.output << created.error_output);
        REQUIRE(created.exit_code == 0);
    }

    harness::CliResult restore(Words arguments, int exit_code = 0) const {
        arguments.insert(arguments.begin(),
                         {"restore", "latest", "--repository", directory_ / "repository", "--into",
                          broker_.node(), "--cookie-file", broker_.cookie_file(), "--scratch",
                          directory_.path(), "--json"});
        auto result = harness::run_cli(arguments, {broker_.client_environment()}, 5min);
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result;
    }

private:
    const harness::Broker& broker_ = shared_node().broker;
    harness::TempDir directory_;
};

// The `text` of all lines `plugin_state` of a kind.
std::string said_of(const harness::CliResult& result, const std::string& kind) {
    std::string texts;
    for (const auto& line : result.lines) {
        if (line.at("message_type") == "plugin_state" && line.at("kind") == kind) {
            texts += line.at("text").get<std::string>();
        }
    }
    return texts;
}

// Debian's libraries are for Debian's Python, whichever is first in PATH.
constexpr const char* python = "/usr/bin/python3";

std::string run_client(const std::string& function, std::uint16_t port, Words arguments = {}) {
    arguments.insert(arguments.begin(), {harness::source_path("tests/transfer/protocol_clients.py"),
                                         function, std::to_string(port)});
    const auto result = harness::run(python, arguments, {}, 3min);
    INFO(function << ": " << result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result.output;
}

harness::CliResult import_into(const std::string& queue, const std::string& lines) {
    const auto& broker = shared_node().broker;
    return harness::run_cli({"import", "--into", broker.node(), "--cookie-file",
                             broker.cookie_file(), "--queue", "//" + queue, "--json"},
                            {.environment = broker.client_environment(), .input = lines});
}

void delete_queues(const Words& names) {
    AmqpClient client(shared_node().broker.amqp_port());
    for (const auto& name : names) {
        client.delete_queue(name);
    }
}

TEST_CASE("a Celery worker runs every task from before the backup exactly once") {
    const auto& broker = shared_node().broker;
    const harness::TempDir files;
    const auto celery = [&](const std::string& function) {
        return Words{harness::source_path("tests/transfer/celery_application.py"), function,
                     std::to_string(broker.amqp_port()), files / "done"};
    };
    AmqpClient client(broker.amqp_port());
    client.declare_queue("celery");
    harness::Process sender(python, celery("send"));
    const auto await_tasks = [&](std::size_t wanted) {
        harness::wait_for("Celery's tasks", 2min, [&] {
            return !sender.running() || count(broker, "/", "celery") >= wanted;
        });
        INFO(sender.error_output());
        REQUIRE(sender.running());
        return count(broker, "/", "celery");
    };
    const std::size_t before = await_tasks(40);
    const Backup backup;
    await_tasks(count(broker, "/", "celery") + 1);
    sender.signal(SIGTERM);
    const std::size_t sent = std::stoul(sender.wait().output);
    harness::wait_for("the last task", 1min, [&] { return count(broker, "/", "celery") == sent; });
    client.purge_queue("celery");

    const std::size_t restored =
        backup.restore({"--queue", "//celery"}).line("summary").at("messages");
    REQUIRE(restored >= before);
    CHECK(restored < sent);
    harness::Process worker(python, celery("work"));
    const auto done = [&] {
        std::ifstream file(files / "done");
        return std::multiset<std::size_t>(std::istream_iterator<std::size_t>(file), {});
    };
    harness::wait_for("the worker", 2min,
                      [&] { return !worker.running() || done().size() >= restored; });
    // A child runs the task, and the main process acknowledges it later, unless it is shutting
    // down.
    CHECK_NOTHROW(await_depth(broker, "celery", 0));
    worker.signal(SIGTERM);
    INFO(worker.wait().error_output);
    std::multiset<std::size_t> each_once;
    while (each_once.size() < restored) {
        each_once.insert(each_once.size());
    }
    CHECK(done() == each_once);
    CHECK(count(broker, "/", "celery") == 0);
    client.delete_queue("celery");
}

TEST_CASE("consumers of AMQP 1.0, MQTT 5 and STOMP see the same after a restore") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{4, 1, 0}) {
        harness::skip("subscriptions of MQTT 5 are ordinary bindings from RabbitMQ 4.1 on");
    }
    const auto& node = shared_node();
    const Words amqp_queues{"amqp.classic", "amqp.quorum"};
    AmqpClient client(node.broker.amqp_port());
    client.declare_queue("amqp.classic", of_type("classic"));
    client.declare_queue("amqp.quorum", of_type("quorum"));
    run_client("amqp_send", node.broker.amqp_port(), amqp_queues);
    run_client("mqtt_send", node.mqtt.number());
    run_client("stomp_send", node.stomp.number());
    const Backup backup;
    const auto consume_and_delete = [&] {
        const Words seen{run_client("amqp_receive", node.broker.amqp_port(), amqp_queues),
                         run_client("mqtt_receive", node.mqtt.number()),
                         run_client("stomp_receive", node.stomp.number())};
        delete_queues({"amqp.classic", "amqp.quorum", "mqtt-subscription-meterqos1", "stomp.news"});
        return seen;
    };
    const auto before = consume_and_delete();
    CHECK_THAT(before[0], Contains("order.new"));
    CHECK_THAT(before[1], Contains("session present: 1") && Contains("readings/0 queued") &&
                              Contains("[42]") && Contains("('z', '1'), ('a', '2'), ('z', '3')"));
    CHECK_THAT(before[2], Contains("news 1") && Contains("'desk', 'a:b'"));

    CHECK(backup.restore({"--all"}).line("summary").at("messages") == 10);
    CHECK(consume_and_delete() == before);
}

TEST_CASE("the eviction check counts the bytes of each protocol as the queue does") {
    if (harness::tested_version() < hot_backup::RabbitmqVersion{4, 0, 0}) {
        harness::skip("queues store AMQP 1.0 messages unconverted from RabbitMQ 4.0 on");
    }
    const auto& node = shared_node();
    AmqpClient client(node.broker.amqp_port());
    Words queues;
    for (const std::string type : {"classic", "quorum"}) {
        for (const std::string protocol : {"basic.", "native.", "mqtt."}) {
            client.declare_queue(queues.emplace_back(protocol + type), of_type(type));
        }
        client.bind_queue("mqtt." + type, "amq.topic", "readings.#");
        client.publish("", "basic." + type, "a body");
    }
    run_client("amqp_send", node.broker.amqp_port(), {"native.classic", "native.quorum"});
    run_client("mqtt_send", node.mqtt.number());
    delete_queues({"mqtt-subscription-meterqos1"});
    const Backup backup;
    for (const auto& queue : queues) {
        const auto bytes =
            node.broker
                .eval("map_get(bytes, rabbit_hot_backup_queue_compat:occupancy({<<\"/\">>, <<\"" +
                      queue + "\">>}, 60000)).")
                .as_unsigned()
                .value();
        CAPTURE(queue, bytes);
        const auto limit_to = [&](std::uint64_t limit) {
            harness::set_policy(node.broker, {"/", "cap", "^" + queue,
                                              nlohmann::json{{"max-length-bytes", limit}}.dump()});
        };
        limit_to(2 * bytes - 1);
        CHECK_THAT(backup.restore({"--queue", "//" + queue, "--append"}, 1).output,
                   Contains("would exceed its max-length-bytes"));
        // The converted properties of an MQTT message are larger than its own.
        limit_to((queue == "mqtt.quorum" ? 4 : 2) * bytes);
        backup.restore({"--queue", "//" + queue, "--append", "--dry-run"});
    }
    harness::clear_policy(node.broker, {"/", "cap", "", ""});
    delete_queues(queues);
}

TEST_CASE("retained messages come with --everything, and replace no newer ones") {
    const auto port = shared_node().mqtt.number();
    const std::string version =
        harness::tested_version() < hot_backup::RabbitmqVersion{3, 13, 0} ? "3" : "5";
    run_client("mqtt_retain", port, {version, "old", "state/lamp", "state/door"});
    const auto before = run_client("mqtt_retained", port, {version, "state/lamp"});
    CHECK_THAT(before, Contains("state/lamp old 1 1"));
    AmqpClient(shared_node().broker.amqp_port()).declare_queue("any");
    const Backup backup;
    run_client("mqtt_retain", port, {version, "", "state/lamp"});
    run_client("mqtt_retain", port, {version, "new", "state/door"});

    CHECK_THAT(said_of(backup.restore({"--all"}), "retained_messages"),
               Contains("left behind: 2 retained MQTT messages of vhost /"));
    CHECK_THAT(said_of(backup.restore({"--everything", "--dry-run"}), "retained_messages"),
               Contains("to deliver: 2 retained"));
    CHECK(said_of(backup.restore({"--everything"}), "retained_messages") ==
          "1 retained MQTT message into vhost /; 1 skipped because the topic already has one");
    CHECK_THAT(run_client("mqtt_retained", port, {version, "state/lamp", "state/door"}),
               Catch::StartsWith(before) && Contains("state/door new"));
}

TEST_CASE("a promotion restores retained messages without the repository") {
    standby_test::skip_without_standby();
    const Node primary;
    const Node standby;
    run_client("mqtt_retain", primary.mqtt.number(), {"3", "on", "lamp"});
    standby_test::back_up(primary.broker);
    standby_test::expect_standby(standby.broker, {"--once", "-r", primary.broker.repository()});
    std::filesystem::remove_all(primary.broker.repository());
    standby_test::expect_standby(standby.broker, {"promote", "--as-is"});
    CHECK_THAT(run_client("mqtt_retained", standby.mqtt.number(), {"3", "lamp"}),
               Contains("lamp on"));
    harness::second_act(standby.broker);
}

TEST_CASE("a malformed retained message is refused, and the others are retained") {
    using erlang::binary;
    const auto message = [](const char* topic, std::uint64_t qos, const char* property) {
        return erlang::tuple(
            {binary(topic), erlang::integer(qos), binary("payload"),
             erlang::list({erlang::tuple({binary(property), erlang::integer(1)})})});
    };
    harness::add_vhost(shared_node().broker, "malformed");
    const auto reply = attach(shared_node().broker)
                           .call("retain_messages",
                                 {{{erlang::atom("vhost"), binary("malformed")},
                                   {erlang::atom("messages"),
                                    erlang::list({message("qos", 7, "Payload-Format-Indicator"),
                                                  message("good", 1, "Payload-Format-Indicator"),
                                                  message("type", 1, "Content-Type"),
                                                  message("name", 1, "Unknown")})}}},
                                 1min);
    CHECK(*reply.find("retained") == erlang::integer(1));
    CHECK(*reply.find("refused") == erlang::list({binary("qos"), binary("type"), binary("name")}));
}

TEST_CASE("the files of both retained stores are read, and damaged ones are refused") {
    const harness::TempDir directory;
    shared_node().broker.eval("Path = \"" + (directory / "store").string() + R"(",
        Records = [{retained_message, integer_to_binary(N),
                    {mqtt_msg, true, 1, undefined, false, 1, [<<"a">>, binary:copy(<<"b">>, N * N div 7)],
                     #{'Message-Expiry-Interval' => 5}, 100}} || N <- [900 | lists:seq(1, 299)]],
        {ok, Dets} = dets:open_file(make_ref(), [{file, Path ++ ".dets"}, {keypos, 2}]),
        ok = dets:insert(Dets, [{retained_message, gone, gone} | Records]),
        ok = dets:delete(Dets, gone),
        ok = dets:close(Dets),
        Ets = ets:new(retained, [{keypos, 2}]),
        ets:insert(Ets, Records),
        ok = ets:tab2file(Ets, Path ++ ".ets", [{extended_info, [object_count]}]).)");
    for (const std::string suffix : {".dets", ".ets"}) {
        CAPTURE(suffix);
        const auto read =
            suffix == ".dets" ? hot_backup::read_retained_dets : hot_backup::read_retained_ets;
        std::ifstream file(directory / ("store" + suffix), std::ios::binary);
        const std::string bytes(std::istreambuf_iterator<char>(file), {});
        const auto messages = read(bytes);
        CHECK(messages.size() == 300);
        const auto large = std::ranges::find(messages, "900", &hot_backup::RetainedMessage::topic);
        REQUIRE(large != messages.end());
        CHECK(large->payload == "a" + std::string(900 * 900 / 7, 'b'));
        CHECK(large->expires == 105U);
        for (const auto size : {std::size_t{5}, std::size_t{400}, bytes.size() / 4}) {
            CHECK_THROWS_AS(read(bytes.substr(0, size)), hot_backup::Error);
        }
        CHECK_THROWS_AS(read(bytes.substr(0, 312) + std::string(bytes.size(), '\xff')),
                        hot_backup::Error);
    }
}

TEST_CASE("a consistent hash exchange routes each key to the same queue as before") {
    const Words queues{"h3", "h1", "h2"};
    AmqpClient client(shared_node().broker.amqp_port());
    client.declare_exchange("hash", "x-consistent-hash");
    client.declare_exchange("history", "x-recent-history");
    for (const auto& queue : queues) {
        client.declare_queue(queue);
        client.bind_queue(queue, "hash", queue == "h1" ? "3" : "2");
    }
    client.bind_queue("h1", "history", "");
    const auto routing = [&] {
        for (int key = 0; key < 30; ++key) {
            client.publish("hash", "key" + std::to_string(key), std::to_string(key));
        }
        std::map<std::string, std::string> queue_of_key;
        for (const auto& queue : queues) {
            while (const auto key = client.get(queue)) {
                queue_of_key[*key] = queue;
            }
        }
        return queue_of_key;
    };
    const Backup backup;
    const auto before = routing();
    REQUIRE(before.size() == 30);

    delete_queues(queues);
    client.delete_exchange("hash");
    client.delete_exchange("history");
    const auto all = backup.restore({"--queue", "//h?"});
    CHECK(said_of(all, "hash_ring").empty());
    CHECK_THAT(said_of(all, "recent_history"), Contains("exchange history in vhost /"));
    CHECK(routing() == before);

    // RabbitMQ puts a new binding at the end of the ring.
    delete_queues({"h3", "h1"});
    CHECK_THAT(said_of(backup.restore({"--queue", "//h1"}), "hash_ring"),
               Contains("its ring is [h2 (2), h1 (3)], and was [h3 (2), h1 (3), h2 (2)]"));
    CHECK_THAT(said_of(backup.restore({"--queue", "//h3"}), "hash_ring"),
               Contains("has the backup's ring again"));
    CHECK(routing() == before);

    // A ring that the restore adds nothing to is in use as it is.
    delete_queues({"h3"});
    client.declare_queue("h3");
    client.bind_queue("h3", "hash", "2");
    CHECK_THAT(said_of(backup.restore({"--queue", "//h3"}), "hash_ring"),
               Contains("its ring is [h1 (3), h2 (2), h3 (2)]"));
}

TEST_CASE("a queue that drops restored messages fails the restore, and a consumer does not") {
    const auto& broker = shared_node().broker;
    const Words queues{"limited.classic", "limited.quorum", "fleeting", "consumed"};
    for (const auto& queue : queues) {
        fill(broker, "/", queue,
             queue == "limited.classic" || queue == "fleeting" ? "classic" : "quorum", 20);
    }
    const Backup backup;
    delete_queues(queues);
    const harness::Policy limit{
        .name = "limit", .pattern = "^limited", .definition = R"({"max-length":5})"};
    harness::set_policy(broker, limit);
    AmqpClient client(broker.amqp_port());
    client.declare_queue("fleeting", {.arguments = {{"x-message-ttl", {std::int32_t{0}}}}});

    for (const std::string queue : {"limited.classic", "limited.quorum"}) {
        CHECK_THAT(backup.restore({"--queue", "//" + queue}, 1).output, Contains("gets nothing"));
        const auto result = backup.restore({"--queue", "//" + queue, "--allow-eviction"}, 1);
        CHECK(result.line("queue").at("lost") == 15);
        CHECK_THAT(result.line("error").at("message").get<std::string>(),
                   Contains("queue " + queue + " in vhost / dropped 15 messages") &&
                       Contains("max-length of 5"));
    }
    CHECK_THAT(backup.restore({"--queue", "//fleeting", "--no-keep-deadlines"}, 1)
                   .line("error")
                   .at("message")
                   .get<std::string>(),
               Contains("dropped 20 messages") && Contains("message-ttl of 0 ms"));
    const auto imported = import_into("limited.classic", "{\"body\":\"one more\"}\n");
    INFO(imported.output << imported.error_output);
    CHECK(imported.exit_code == 1);
    CHECK(imported.line("summary").at("lost") == 1);

    // The same command delivers everything again.
    harness::clear_policy(broker, limit);
    client.purge_queue("limited.classic");
    CHECK(backup.restore({"--queue", "//limited.classic"}).line("queue").at("counted") == 20);

    client.declare_queue("consumed", of_type("quorum"));
    AmqpClient consumer(broker.amqp_port());
    consumer.consume("consumed", 0, {.acknowledge = false});
    const auto consumed = backup.restore({"--queue", "//consumed"});
    // RabbitMQ's statistics do not have this consumer yet.
    CHECK_THAT(consumed.line("summary").at("warnings").dump(), !Contains("short of its messages"));
    CHECK(consumed.line("queue").at("lost") == 0);
    delete_queues(queues);
}

TEST_CASE("an import survives a restart of the stream's writer") {
    if (!harness::has_streams()) {
        harness::skip("streams exist from RabbitMQ 3.9 on");
    }
    // More than may be unconfirmed at once, so that some are sent after the restart.
    constexpr std::size_t messages = 2000;
    const std::string padding(10'000, '.');
    const auto& broker = shared_node().broker;
    AmqpClient(broker.amqp_port()).declare_queue("restarting", of_type("stream"));
    const auto with_writer = [&](const std::string& expression) {
        return broker.eval(R"({ok, Q} = rabbit_amqqueue:lookup({resource, <<"/">>, queue, )"
                           R"(<<"restarting">>}), P = amqqueue:get_pid(Q), )" +
                           expression);
    };
    std::string lines;
    for (std::size_t n = 0; n < messages; ++n) {
        lines += "{\"body\":\"" + std::to_string(n) + padding + "\"}\n";
    }
    with_writer("sys:suspend(P).");
    auto imported = std::async([&] { return import_into("restarting", lines); });
    harness::wait_for("the unconfirmed messages", 1min, [&] {
        return with_writer("element(2, process_info(P, message_queue_len)).").as_unsigned() >= 50U;
    });
    with_writer("exit(P, kill).");
    REQUIRE(imported.get().exit_code == 0);
    const auto delivered = consume_all(broker, "/", "restarting", messages);
    for (std::size_t n = 0; n < messages; ++n) {
        REQUIRE(delivered.at(n).body == std::to_string(n) + padding);
    }
    delete_queues({"restarting"});
}

TEST_CASE("an import that outgrows the retention of a stream fails") {
    if (!harness::has_streams()) {
        harness::skip("streams exist from RabbitMQ 3.9 on");
    }
    const auto& broker = shared_node().broker;
    auto options = of_type("stream");
    options.arguments.insert(options.arguments.end(),
                             {{"x-max-length-bytes", {std::int32_t{100'000}}},
                              {"x-stream-max-segment-size-bytes", {std::int32_t{50'000}}}});
    AmqpClient(broker.amqp_port()).declare_queue("short", options);
    const auto import_lines = [&](int count) {
        std::string lines;
        for (int n = 0; n < count; ++n) {
            lines += "{\"body\":\"" + std::string(1000, 'x') + "\"}\n";
        }
        return import_into("short", lines);
    };
    const auto fitting = import_lines(10);
    CHECK(fitting.exit_code == 0);
    CHECK(fitting.line("summary").at("counted") >= 10);
    // The retention process waits for the final count before it does its work. Then it replies, or
    // crashes.
    const bool crashes = GENERATE(false, true);
    broker.eval(std::string("Crashes = ") + (crashes ? "true" : "false") + R"(,
        Crash = fun() -> [gen_server:call(osiris_retention, work, infinity) || _ <- [1, 2]],
                         sys:terminate(osiris_retention, crashed) end,
        sys:install(osiris_retention, {
            fun(_, {in, {'$gen_cast', _}}, _) ->
                    receive {'$gen_call', _, _} when Crashes -> spawn(Crash);
                            {'$gen_call', _, _} = Count -> self() ! Count
                    end,
                    done;
               (State, _, _) -> State
            end, none}).)");
    const auto outgrown = import_lines(5000);
    CAPTURE(crashes, outgrown.output);
    CHECK(outgrown.exit_code == 1);
    CHECK_THAT(outgrown.output, Contains("the likely cause is its retention"));
    delete_queues({"short"});
}

}  // namespace

}  // namespace protocol_cases
