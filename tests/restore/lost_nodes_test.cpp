// `recover-cluster`: a cluster continues without its lost nodes.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/tools/document.hpp"

#include <catch2/catch.hpp>

namespace lost_nodes_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

void declare_with_message(const Broker& broker, const std::string& name, const std::string& type) {
    AmqpTable arguments{{"x-queue-type", {type}}};
    if (type != "classic") {
        arguments.push_back(
            {type == "stream" ? "x-initial-cluster-size" : "x-quorum-initial-group-size", {4}});
    }
    AmqpClient client(broker.amqp_port());
    client.declare_queue(name, {.arguments = arguments});
    client.publish("", name, "old");
}

// Four nodes that were backed up and killed. The first one led a queue of each type.
class Disaster {
public:
    explicit Disaster(const std::string& store) : cluster(4, {.metadata_store = store}) {
        const auto can_force = cluster.at(0).eval(
            "lists:keymember(force_shrink_members_to_current_member, 1, "
            "ra_server_proc:module_info(exports)).");
        for (const auto& type : queue_types()) {
            if (type == "classic" || can_force.is_atom("true")) {
                declare_with_message(cluster.at(0), type, type);
                types_.push_back(type);
            }
        }
        declare_with_message(cluster.at(3), "orphan", "classic");
        REQUIRE(create_backup(cluster.at(0), files_ / "repository", {}).exit_code == 0);
        cluster.kill9();
    }

    // Returns all output.
    std::string run(const std::string& command, int exit_code = 0) {
        const auto result = tools::run_command(
            cluster.at(0), command,
            {{"RABBITMQ_HOT_BACKUP_REPOSITORY", files_ / "repository"}, {"TMPDIR", files_.path()}});
        INFO(command << '\n' << result.output << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result.output + result.error_output;
    }

    void restore_and_start(std::size_t survivors) {
        for (std::size_t number = 0; number < survivors; ++number) {
            const Broker& node = cluster.at(number);
            CHECK_THAT(run("rabbitmq-hot-backup restore latest --force --part " + node.node() +
                           " --target-dir " + node.data_directory().string()),
                       Contains("recover-cluster --node " + node.node()) && !Contains("force_"));
        }
        for (std::size_t number = 0; number < survivors; ++number) {
            cluster.at(number).start();
        }
    }

    std::string recovery(std::size_t survivors, const std::string& wait = "3min") {
        auto command = "rabbitmq-hot-backup recover-cluster --wait " + wait + " --node " +
                       cluster.at(0).node();
        for (auto number = survivors; number < cluster.size(); ++number) {
            command += " --lost " + cluster.at(number).node();
        }
        return command;
    }

    std::string orphan_restore() {
        return "rabbitmq-hot-backup restore latest --into " + cluster.at(0).node() +
               " --queue //orphan";
    }

    void check_serves(std::size_t survivors) {
        CHECK_THAT(run(recovery(survivors) + " --json"), !Contains("\"step\""));
        Broker& last = cluster.at(survivors - 1);
        last.await();
        CHECK(last.eval("length(rabbit_nodes:all()).").as_unsigned() == survivors);
        for (const auto& type : types_) {
            INFO(type);
            AmqpClient client(last.amqp_port());
            client.publish("", type, "new");
            ConsumeOptions from_start;
            if (type == "stream") {
                await_stream_replica(last, "/", type);
                from_start.arguments = {{"x-stream-offset", {std::string("first")}}};
            }
            client.consume(type, 1, from_start);
            CHECK(client.next_delivery(1min).value().body == "old");
            declare_with_message(last, "fresh", type);
            AmqpClient(last.amqp_port()).delete_queue("fresh");
        }
    }

    Cluster cluster;

private:
    TempDir files_;
    std::vector<std::string> types_;
};

void check_majority_is_not_forced(Disaster& disaster) {
    disaster.restore_and_start(3);
    // Broker::await() needs all members. The dry run waits until the survivors are reachable.
    disaster.run(disaster.recovery(3) + " --dry-run");
    for (std::size_t number = 0; number < 3; ++number) {
        disaster.cluster.at(number).call("rabbit", "await_startup", {}, 3min);
    }
    CHECK_THAT(disaster.run(disaster.orphan_restore(), 1),
               Contains(disaster.cluster.at(3).node() + ", which is down"));
    CHECK_THAT(disaster.run(disaster.recovery(3)),
               Contains("Khepri: remove") && !Contains("force"));
    disaster.check_serves(3);
    for (std::size_t number = 0; number < 3; ++number) {
        disaster.cluster.at(number).kill9();
    }
}

}  // namespace

TEST_CASE("a majority, half of a cluster and a single node continue without the lost nodes") {
    const std::string store = GENERATE(from_range(metadata_stores()));
    INFO(store);
    Disaster disaster(store);
    if (store == "khepri") {
        check_majority_is_not_forced(disaster);
    }

    disaster.restore_and_start(2);
    disaster.run(disaster.recovery(2) + " --dry-run");
    CHECK_THAT(disaster.run(disaster.recovery(1), 1), Contains("named as lost, but it is running"));
    disaster.run(disaster.recovery(3, "0s"), 1);
    disaster.run(disaster.recovery(2) + " --lost nameless", 2);
    CHECK_THAT(disaster.run(disaster.recovery(2)), Contains(disaster.orphan_restore()));
    disaster.check_serves(2);
    Broker& first = disaster.cluster.at(0);
    first.await();
    disaster.run(disaster.orphan_restore());
    CHECK(AmqpClient(first.amqp_port()).get("orphan") == "old");

    // Without a restore, the survivor still considers itself the leader.
    disaster.cluster.at(1).kill9();
    wait_for("the loss to be noticed", 2min,
             [&] { return first.eval("nodes() =:= [].").is_atom("true"); });
    // A step that cannot be printed is not taken.
    const auto command = disaster.recovery(1);
    const auto unprinted = harness::run(
        "/bin/sh",
        {"-c", "exec \"$0\"" + command.substr(command.find(' ')) + " > /dev/full", cli_path()},
        {.environment = first.client_environment()});
    CHECK(unprinted.exit_code == 1);
    CHECK_THAT(unprinted.error_output, Contains("cannot write to standard output"));
    CHECK_THAT(disaster.run(command), Contains("forget"));
    disaster.check_serves(1);
    second_act(first, {.quorum_queue = "quorum", .classic_queue = "classic"});
}

}  // namespace lost_nodes_cases
