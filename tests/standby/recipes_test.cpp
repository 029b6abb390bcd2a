// The two recipes of docs/standby.md, step by step.
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/standby/support.hpp"

#include <catch2/catch.hpp>

namespace recipes_cases {

using namespace harness;
using namespace standby_test;
using namespace std::chrono_literals;

namespace {

void wait_for_messages(const Broker& standby, std::uint64_t messages) {
    wait_for("the standby to have " + std::to_string(messages) + " messages", 5min, [&] {
        std::this_thread::sleep_for(500ms);  // each question starts the program
        const auto status = run_standby(standby, {"status"}).line("summary");
        return !status.is_null() && status.at("messages") == messages &&
               !status.at("backup").is_null();
    });
}

}  // namespace

// The first site's repository is in object storage, and its standby has read access only. The
// failback follows a directory. Both are encrypted.
TEST_CASE("disaster recovery to a second site, with failback") {
    skip_without_standby();
    S3Server::skip_unless_installed(S3Product::minio);
    const S3Server server(S3Product::minio);
    auto reader = server.add_user("reader", R"({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::backups/site-a/*"},
        {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::backups",
         "Condition": {"StringLike": {"s3:prefix": "site-a/*"}}}]})");
    const TempDir files;
    const std::string key = files / "key";
    REQUIRE(run_cli({"key", "generate", "--key-file", key}).exit_code == 0);
    const auto site =
        "hot_backup.schedule = @every 10s\nhot_backup.encryption.key_file = " + key + "\n";
    const auto standby_of = [&](const Broker& primary) {
        return site + "hot_backup.standby.repository = " + primary.repository().string() + "\n";
    };
    Broker first({.configuration = site + "hot_backup.retention.keep_last = 2\n",
                  .environment = server.environment(),
                  .repository = "s3://backups/site-a"});
    const Broker second({.configuration = standby_of(first), .environment = reader});
    {
        AmqpClient client(first.amqp_port());
        declare(client, "orders", "quorum");
        publish_numbers(client, "orders", 1, 10);
        wait_for_messages(second, 10);
        CHECK(client.get("orders") == "1");
        publish_numbers(client, "orders", 11, 13);
        wait_for_messages(second, 12);
    }
    CHECK_FALSE(std::filesystem::exists(second.repository() / "repository.json"));

    INFO("the first site is lost");
    first.kill9();
    const std::vector<std::string> promote{"promote", "--keep-deadlines", "--key-file", key};
    reader.merge(second.client_environment());
    const auto promoted =
        run_cli(standby_arguments(second, promote), {.environment = reader}, 10min);
    INFO(promoted.output << promoted.error_output);
    REQUIRE(promoted.exit_code == 0);
    const std::string copy = promoted.line("summary").at("local_copy");
    CHECK_THAT(run_cli({"list", "-r", copy}).error_output, Catch::Contains("encrypted"));
    {
        AmqpClient client(second.amqp_port());
        CHECK(client.get("orders") == "2");
        publish_numbers(client, "orders", 14, 15);
    }

    INFO("the first site comes back empty, as the standby of the second");
    const Broker rebuilt({.configuration = standby_of(second)});
    wait_for_messages(rebuilt, 13);
    AmqpClient(second.amqp_port()).publish("", "orders", "16");
    // A scheduled backup may be running.
    wait_for("the last backup", 5min,
             [&] { return second.tool("rabbitmqctl", {"hot_backup"}).exit_code == 0; });
    expect_standby(rebuilt, promote);
    for (const Broker* broker : {&rebuilt, &second}) {
        CHECK(drain(*broker, "orders") == numbers(3, 16));
        second_act(*broker, {.quorum_queue = "orders"});
    }
}

TEST_CASE("migration from mirrored queues to quorum queues of a later release") {
    skip_without_standby();
    const auto release = rabbitmq_of_mirrored_queues();
    if (release.empty() || tested_version() < hot_backup::RabbitmqVersion{4, 0, 0}) {
        skip("it needs RabbitMQ 3 with mirrored queues, and 4 under test");
    }
    const Cluster old_cluster(2, {.release = release});
    const auto& primary = old_cluster.at(0);
    const Broker standby;
    set_policy(primary,
               {.name = "ha",
                .pattern = "^orders$",
                .definition = R"({"ha-mode":"all","queue-mode":"lazy","max-length":1000})"});
    AmqpClient client(primary.amqp_port());
    client.declare_queue("orders");
    client.declare_exchange("shop", "topic");
    client.bind_queue("orders", "shop", "order.#");
    publish_numbers(client, "orders", 1, 50);
    const std::string first = back_up(primary, {"--cluster"}).at("backup");
    Following follower(standby, primary.repository(), {"--queue-type", "quorum"});
    CHECK(follower.await(first).at("appended") == 50);

    INFO("the publishers stop after these");
    publish_numbers(client, "orders", 51, 53);
    back_up(primary, {"--cluster"});
    CHECK(expect_standby(standby, {"promote", "--dry-run"}).at("omissions").empty());
    const auto promoted = expect_standby(standby, {"promote", "--keep-deadlines"});
    CHECK(promoted.at("messages") == 53);
    CHECK(standby.eval("[Q] = rabbit_amqqueue:list(), amqqueue:get_type(Q).")
              .is_atom("rabbit_quorum_queue"));
    CHECK(standby.eval(R"(rabbit_policy:get(<<"max-length">>, hd(rabbit_amqqueue:list())).)")
              .as_unsigned() == 1000U);
    CHECK_NOTHROW(AmqpClient(standby.amqp_port()).declare_queue("orders"));
    AmqpClient(standby.amqp_port()).publish("shop", "order.new", "54");
    CHECK(drain(standby, "orders") == numbers(1, 54));
    second_act(standby, {.quorum_queue = "orders"});
}

}  // namespace recipes_cases
