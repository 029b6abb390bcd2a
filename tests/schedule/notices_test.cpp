// Notices on a real node: every way to create a backup reports the messages that it omits.
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

namespace notices_cases {

using namespace harness;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

// The queue "orders" has one persistent and three transient messages.
struct Node {
    Port prometheus;
    Broker broker{{.plugins = {"rabbitmq_prometheus"},
                   .configuration = "prometheus.tcp.ip = 127.0.0.1\nprometheus.tcp.port = " +
                                    std::to_string(prometheus.number()) +
                                    "\nhot_backup.transient_messages = false\n"}};

    Node() {
        AmqpClient client(broker.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", "persistent");
        for (const char* body : {"a", "b", "c"}) {
            client.send("", "orders", body, {.persistent = false});
            REQUIRE(client.next_event(60s));
        }
    }

    nlohmann::json create(std::vector<std::string> options = {}) const {
        options.insert(options.end(), {"--retry-lock", "60s"});
        const auto created = create_backup(broker, broker.repository(), options);
        INFO(created.output);
        REQUIRE(created.exit_code == 0);
        return created.line("summary");
    }

    std::string ctl(const std::vector<std::string>& arguments) const {
        const auto result =
            broker.tool("rabbitmqctl", arguments, {{"ERL_LIBS", built_path("plugins")}});
        INFO(result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.output;
    }

    nlohmann::json newest_coverage() const {
        return schedule_tests::backups(broker.repository()).back().at("coverage");
    }

    void await_metric(const std::string& sample) const {
        schedule_tests::wait_sparingly(sample, [&] {
            const auto metrics =
                HttpClient(prometheus.number(), std::nullopt).request("GET", "/metrics");
            return metrics.body.find("rabbitmq_hot_backup_" + sample + '\n') != std::string::npos;
        });
    }
};

const Node& shared_node() {
    static const Node node;
    return node;
}

}  // namespace

TEST_CASE("create, rabbitmqctl, the log and a metric report omitted transient messages") {
    const Node& node = shared_node();
    const std::string omits = "omits 3 transient messages of 1 durable queue: orders (3)";
    CHECK_THAT(node.create().at("warnings").dump(), Contains(omits));
    node.await_metric("last_omitted_transient_messages 3");
    node.await_metric("last_unflushed_queues 0");

    std::vector<std::string> lines;
    const auto note_log_line = [&] {
        const std::string id =
            schedule_tests::backups(node.broker.repository()).back().at("backup");
        lines.push_back(id + ": the backup " + omits);
    };
    for (int run = 0; run < 2; ++run) {
        REQUIRE(schedule_tests::run_now(node.broker) == "done");
        note_log_line();
    }
    CHECK_THAT(node.ctl({"hot_backup"}), Contains("Warning: the backup " + omits));
    note_log_line();
    wait_for("the warning of the last backup", 60s,
             [&] { return node.broker.log().find(lines[2]) != std::string::npos; });
    CHECK_THAT(node.broker.log(), Contains(lines[0]) && !Contains(lines[1]));
}

TEST_CASE("a schedule logs an unflushed queue once, and a metric counts it") {
    const Node& node = shared_node();
    AmqpClient client(node.broker.amqp_port());
    client.declare_queue("stuck");
    suspend_queue(node.broker, "stuck");
    client.send("", "stuck", "x");
    for (int run = 0; run < 2; ++run) {
        CHECK(schedule_tests::run_now(node.broker) == "done");
    }
    resume_queue(node.broker, "stuck");
    node.await_metric("last_unflushed_queues 1");
    const auto log = node.broker.log();
    const std::string warning = "queue stuck in vhost / did not respond";
    CHECK_THAT(log, Contains(warning));
    CHECK(log.find(warning) == log.rfind(warning));
}

TEST_CASE("rabbitmqctl's option and the setting request transient messages") {
    const Node& node = shared_node();
    node.ctl({"hot_backup", "--transient"});
    CHECK(node.newest_coverage().at("transient_requested") == true);

    node.ctl({"set_hot_backup", "transient_messages", "true"});
    const auto coverage = node.create().at("coverage");
    node.ctl({"clear_hot_backup", "transient_messages"});
    const bool supported = node.broker.version() >= hot_backup::RabbitmqVersion{3, 13};
    CHECK(coverage.at("transient_requested") == supported);
    CHECK(coverage.at(supported ? "transient_included" : "transient_omitted") == 3);
}

TEST_CASE("a node restore announces the transient messages, and the node delivers them") {
    const Node& node = shared_node();
    if (node.broker.version() < hot_backup::RabbitmqVersion{3, 13}) {
        skip("transient messages can be backed up from RabbitMQ 3.13 on");
    }
    AmqpClient publisher(node.broker.amqp_port());
    for (const auto& type : queue_types()) {
        publisher.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
        publisher.publish("", type, "not to be duplicated");
    }
    CHECK(node.create({"--transient"}).at("warnings").empty());
    const TempDir base;
    const auto restored = run_cli({"restore", "latest", "--target-dir", base / node.broker.node(),
                                   "--repository", node.broker.repository()});
    INFO(restored.error_output);
    REQUIRE_THAT(restored.output, Contains("3 transient messages at startup"));

    const Broker booted({.data = base.path(), .node = node.broker.node()});
    integration::wait_for_streams(booted);
    for (const auto& type : queue_types()) {
        harness::wait_for("one message in the queue " + type,
                          [&] { return harness::depth_of(booted, type) == 1U; });
    }
    AmqpClient client(booted.amqp_port());
    for (const char* body : {"persistent", "a", "b", "c"}) {
        CHECK(client.get("orders").value_or("nothing") == body);
    }
    CHECK_FALSE(client.get("orders"));
}

}  // namespace notices_cases
