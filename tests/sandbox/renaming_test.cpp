// `restore --as-node`: a node comes up under another name, and goes on there.
#include "tests/harness/cluster.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/wait.hpp"
#include "tests/sandbox/support.hpp"

#include <catch2/catch.hpp>

namespace renaming_cases {

using namespace harness;
using namespace sandbox_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

const std::string new_name = "a_much_longer_name@localhost";

CliResult restore_as(const std::string& name, const TempDir& files, int exit_code) {
    const auto result = run_cli({"restore", "latest", "-r", files / "repository", "--as-node", name,
                                 "--target-dir", files / new_name, "--json"},
                                {}, 5min);
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == exit_code);
    REQUIRE(fs::exists(files / new_name) == (exit_code == 0));
    return result;
}

std::vector<std::string> take(const Broker& broker, const std::string& queue, std::size_t count) {
    AmqpClient client(broker.amqp_port());
    ConsumeOptions options;
    if (queue == "stream") {
        options.arguments = {{"x-stream-offset", {std::string("first")}}};
    }
    client.consume(queue, 500, options);
    std::vector<std::string> bodies;
    while (bodies.size() < count) {
        const auto delivery = client.next_delivery(60s).value();
        bodies.push_back(delivery.body);
        client.acknowledge(delivery.tag);
    }
    return bodies;
}

bool has_file(const fs::path& directory, const std::string& ending) {
    return !run("find", {directory, "-name", "*" + ending}).output.empty();
}

TEST_CASE("a node has all its messages under another name, and takes new ones") {
    const TempDir files;
    std::vector<std::string> bodies;
    {
        Broker broker({.configuration = harness::wal_size_setting(1'000'000)});
        {
            AmqpClient client(broker.amqp_port());
            for (const auto& type : queue_types()) {
                client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
                client.bind_queue(type, "amq.fanout", "");
            }
            client.declare_queue("used",
                                 {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
            for (int n = 0; n < 60; ++n) {
                // A message that has the name keeps it.
                bodies.push_back(broker.node() + std::to_string(n) +
                                 std::string(n % 2 == 0 ? 9000 : 1, '.'));
                client.publish("amq.fanout", "", bodies.back());
            }
        }
        // Streams get a second epoch, and logs become segments.
        broker.eval("ok = rabbit:stop(), ok = rabbit:start().", 2min);
        wait_for("a snapshot", 3min, [&] {
            AmqpClient client(broker.amqp_port());
            fill(client, "used", 5000);
            take(broker, "used", 5000);
            return has_file(broker.data_directory() / "quorum", "snapshot.dat");
        });
        REQUIRE(has_file(broker.data_directory() / "quorum", ".segment"));
        // A process of the old node has a message, in the log of the queue.
        AmqpClient consumer(broker.amqp_port());
        consumer.consume("quorum", 1);
        REQUIRE(consumer.next_delivery(30s));
        REQUIRE(create_backup(broker, files / "repository").exit_code == 0);
    }
    CHECK_THAT(restore_as("newhost", files, 2).output, Catch::Contains("invalid node name"));
    restore_as("../x@y", files, 2);
    const auto restored = run_cli({"restore", "latest", "-r", files / "repository", "--as-node",
                                   new_name, "--target-dir", files / new_name},
                                  {}, 5min);
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK_THAT(restored.output,
               Catch::Contains(" of " + new_name + ", RabbitMQ") && !Catch::Contains("same name"));
    {
        const Broker renamed({.data = files.path(), .node = new_name});
        // A drill waits for all queues to serve; by then they do here.
        REQUIRE(create_backup(renamed, files / "next").exit_code == 0);
        const TempDir scratch;
        CHECK(drill(files / "next", "latest", scratch.path()).exit_code == 0);
        bodies.emplace_back("a new one");
        AmqpClient(renamed.amqp_port()).publish("amq.fanout", "", bodies.back());
        for (const auto& type : queue_types()) {
            INFO(type);
            CHECK((take(renamed, type, bodies.size()) == bodies));
        }
    }

    fs::remove_all(files / new_name);
    fs::remove(files / (new_name + "-feature_flags"));
    fs::remove_all(files / (new_name + "-configuration"));
    const auto repository = files / "repository";
    const auto id =
        hot_backup::Repository::open(hot_backup::posix_file_system(), repository).resolve("latest");
    rewrite_backup(repository, id,
                   {{paths_of(repository, id, "data/quorum", "snapshot.dat").at(0),
                     "RASN\x09 of a later Ra"}});
    CHECK_THAT(restore_as(new_name, files, 1).output, Catch::Contains("its format is unknown"));
    rewrite_backup(repository, id, {}, [](auto& summary) { summary.rabbitmq_version = "9.8.7"; });
    CHECK_THAT(restore_as(new_name, files, 1).output,
               Catch::Contains("renaming a node of RabbitMQ 9.8.7 is not supported"));
}

TEST_CASE("a member of a cluster gets no other name", "[any_release]") {
    const TempDir whole;
    const TempDir member;
    {
        Cluster cluster(2);
        REQUIRE(create_backup(cluster.at(0), whole / "repository").exit_code == 0);
        REQUIRE(create_backup(cluster.at(0), member / "repository", {"--this-node"}).exit_code ==
                0);
    }
    CHECK_THAT(restore_as(new_name, whole, 2).output, Catch::Contains("nodes of a cluster"));
    CHECK_THAT(restore_as(new_name, member, 2).output, Catch::Contains("nodes of a cluster"));
}

}  // namespace renaming_cases
