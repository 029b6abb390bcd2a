// `recover` after the loss of a cluster, whose nodes differ in their names and their last backups.
#include "tests/harness/cluster.hpp"
#include "tests/recover/operator.hpp"

namespace lost_cluster_cases {

using namespace harness;
using namespace recover_tests;
using Catch::Contains;

TEST_CASE("what a federation upstream has kept during the outage arrives") {
    const auto nodes = GENERATE(1U, 2U);
    const OffSite site;
    const BrokerOptions federated{.plugins = {"rabbitmq_federation"}};
    const Broker upstream(federated);
    AmqpClient publisher(upstream.amqp_port());
    publisher.declare_exchange("events", "fanout");
    {
        // The cluster has no name, so the link uses that of its node.
        Cluster cluster(nodes, federated);
        const auto& old = cluster.at(nodes - 1);
        AmqpClient client(old.amqp_port());
        client.declare_exchange("events", "fanout");
        client.declare_queue("inbox");
        client.bind_queue("inbox", "events", "");
        client.abandon();
        const auto uri = "amqp://127.0.0.1:" + std::to_string(upstream.amqp_port());
        old.rabbitmqctl(
            {"set_parameter", "federation-upstream", "up", R"({"uri":")" + uri + "\"}"});
        old.rabbitmqctl({"set_policy", "federate", "^events$", R"({"federation-upstream":"up"})"});
        wait_for("the link", [&] {
            publisher.publish("events", "", "probe");
            return depth_of(old, "inbox") > 0U;
        });
        schedule_copies(old, site.copies);
        cluster.kill9();
    }
    publisher.publish("events", "", "during the outage");
    const Broker successor(federated);
    CHECK_THAT(type(successor, site.recover + " --yes"), !Contains("--hold-links"));
    AmqpClient consumer(successor.amqp_port());
    wait_for("the upstream's backlog",
             [&] { return consumer.get("inbox") == "during the outage"; });
    CHECK(upstream.eval("rabbit_amqqueue:count().").as_unsigned() == 1U);
}

TEST_CASE("the lost period begins with the oldest queue, also when the command is repeated") {
    const OffSite site;
    const auto orders = numbered("order", 5);
    {
        Cluster cluster(3);
        publish_all(cluster.at(0), "near", orders);
        publish_all(cluster.at(2), "far", orders);
        schedule_copies(cluster.at(0), site.copies);
        cluster.at(2).kill9();
        type(cluster.at(0), "run-now");
        cluster.kill9();
    }
    const Broker successor;
    for (const auto* attempt : {"first", "repeated"}) {
        const auto result = schedule_tests::run_on(successor, {"recover", site.copies, "--yes"});
        CAPTURE(attempt, result.output);
        CHECK(result.exit_code == 1);
        const auto report = result.line("summary");
        CHECK(report.at("lost_since") < report.at("instant"));
        CHECK_THAT(report.at("left_out").dump(), !Contains("queue far"));
        CHECK_THAT(result.output, !Contains("was not restored"));
    }
    CHECK(take_all(successor, "near") == orders);
    CHECK(take_all(successor, "far") == orders);
}

}  // namespace lost_cluster_cases
