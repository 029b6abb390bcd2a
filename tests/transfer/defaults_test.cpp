// What `restore` does without options, on the broker that was backed up and on another one.
#include "tests/harness/cluster.hpp"
#include "tests/harness/patch.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/vhost_scene.hpp"

#include <catch2/catch.hpp>

#include <filesystem>
#include <set>

namespace defaults_cases {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpClient;

harness::Broker& new_broker() {
    static harness::Broker broker(
        {.plugins = {"rabbitmq_shovel", "rabbitmq_sharding", "rabbitmq_management_agent"},
         .configuration = "default_limits.vhosts.1.pattern = ^limited$\n"
                          "default_limits.vhosts.1.max_queues = 1\n"});
    return broker;
}

struct RecoveryScene : VhostScene {
    RecoveryScene() {
        if (broker.version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
            harness::skip("messages have a time of arrival from RabbitMQ 3.13 on");
        }
        new_broker().eval(R"(catch rabbit_vhost:delete(<<"scene">>, <<>>), ok.)");
        harness::add_vhost(new_broker(), vhost);
    }

    AmqpClient new_client() const { return AmqpClient(new_broker().amqp_port(), vhost); }
    std::size_t length(const std::string& queue) const { return count(new_broker(), vhost, queue); }

    void publish_many(const std::string& queue, std::size_t messages) const {
        for (std::size_t n = 0; n < messages; ++n) {
            publish("", queue);
        }
    }

    static std::string run(const harness::Broker& target, const std::vector<std::string>& words,
                           int status) {
        const auto result = harness::run_cli(words, {target.client_environment()});
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == status);
        return result.output + result.error_output;
    }

    std::string restore_into(const harness::Broker& target, std::vector<std::string> words,
                             int status) const {
        words.insert(words.begin(), {"restore", "--repository", directory / "repository", "--into",
                                     target.node(), "--scratch", directory.path()});
        return run(target, words, status);
    }

    std::string recover(std::vector<std::string> words = {}, int status = 0) const {
        words.insert(words.begin(), {"latest", "--vhost", vhost});
        return restore_into(new_broker(), words, status);
    }

    // Runs the line of the output that contains `option`.
    static void run_printed(const harness::Broker& target, const std::string& output,
                            const std::string& option) {
        INFO(output);
        const auto end = output.rfind(option + '\n') + option.size();
        const auto begin = output.rfind("rabbitmq-hot-backup restore", end);
        REQUIRE(begin != std::string::npos);
        const auto arguments =
            output.substr(begin, end - begin).substr(std::string("rabbitmq-hot-backup").size());
        const auto result = harness::run("sh", {"-c", harness::cli_path().string() + arguments},
                                         {target.client_environment()});
        INFO(arguments << result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
    }
};

TEST_CASE_METHOD(RecoveryScene, "a repeated restore adds nothing, and does not hide a purge") {
    const std::string type = GENERATE("classic", "quorum");
    client().declare_queue("orders", of_type(type));
    publish_many("orders", 5);
    back_up();
    CHECK_THAT(restore(), Contains("0 messages into queue orders in vhost scene, 5 already there"));

    // The new broker's own message equals those of the backup.
    new_client().declare_queue("orders", of_type(type));
    new_client().publish("", "orders", "orders");
    recover();
    recover();
    CHECK(length("orders") == 6);

    for (int taken = 0; taken < 3; ++taken) {
        REQUIRE(new_client().get("orders"));
    }
    CHECK_THAT(recover(), Contains("an earlier restore has delivered 2 messages"));
    publish("", "orders");
    back_up();
    recover();
    CHECK(length("orders") == 4);

    new_client().purge_queue("orders");
    {
        auto idle = new_client();
        idle.consume("orders", 1);
        CHECK_THAT(recover({}, 1), Contains("may have been purged") && Contains("--missing"));
    }
    CHECK(length("orders") == 0);
    recover({"--missing"});
    recover({"--append"});
    CHECK(length("orders") == 12);
}

TEST_CASE_METHOD(RecoveryScene, "an expired message stays in the backup, unless it is asked for") {
    client().declare_queue("offers", of_type(GENERATE("classic", "quorum")));
    publish("", "offers", {.expiration = "3600000"});
    publish("", "offers", {.expiration = "1"});
    back_up();
    CHECK_THAT(recover(), Contains("1 message has expired, and stays in the backup"));
    const auto kept = consume_all(new_broker(), vhost, "offers");
    REQUIRE(kept.size() == 1);
    CHECK_THAT(kept[0].properties, !Contains("3600000"));

    CHECK_THAT(recover({"--queue", "offers", "--as", "copy"}),
               Contains("2 messages into queue copy"));
    auto consumer = new_client();
    consumer.consume("offers", 10);
    recover({"--no-keep-deadlines"});
    CHECK_THAT(consumer.next_delivery(1min).value().properties, !Contains("3600000"));
}

TEST_CASE_METHOD(RecoveryScene, "an overdue message is dead-lettered, and reaches no consumer") {
    const harness::QueueOptions options{
        .arguments = {{"x-queue-type", {std::string(GENERATE("classic", "quorum"))}},
                      {"x-dead-letter-exchange", {""}},
                      {"x-dead-letter-routing-key", {"late"}}}};
    client().declare_queue("late");
    client().declare_queue("jobs", options);
    publish("", "jobs");
    publish("", "jobs", {.expiration = "1"});
    back_up();
    auto consumer = new_client();
    consumer.declare_queue("jobs", options);
    consumer.consume("jobs", 10);
    recover();
    harness::wait_for("the dead letter", [&] { return length("late") == 1; });
    recover();
    CHECK_THAT(consume_all(new_broker(), vhost, "late").at(0).properties, Contains("expired"));
    new_client().publish("", "jobs", "end");
    CHECK(consumer.next_delivery(1min).value().body == "jobs");
    CHECK(consumer.next_delivery(1min).value().body == "end");
}

TEST_CASE_METHOD(RecoveryScene, "queues that cannot be restored count, and stop no other") {
    const harness::QueueOptions single{.arguments = {{"x-max-length", {1}}}};
    for (const auto* queue : {"orders", "other type", "too small", "rejecting"}) {
        client().declare_queue(queue, of_type("classic"));
        publish_many(queue, 2);
    }
    // The AMQP 0-9-1 listener rejects such a name.
    broker.eval(R"({new, _} = rabbit_amqqueue:declare(
        {resource, <<"scene">>, queue, <<"caf", 233>>}, true, false, [], none, <<>>), ok.)");
    client().declare_queue("config", single);
    publish("", "config");
    back_up();
    new_client().declare_queue("config", single);
    new_client().publish("", "config", "fresh");
    new_client().declare_queue("other type", of_type("quorum"));
    new_client().declare_queue("too small", single);
    new_client().declare_queue(
        "rejecting", {.arguments = {{"x-max-length", {1}}, {"x-overflow", {"reject-publish"}}}});

    const auto output = recover({}, 1);
    CHECK_THAT(output, Contains("not UTF-8") && Contains("is a quorum queue"));
    CHECK_THAT(output, Contains("with --as"));
    CHECK_THAT(output, Contains("Of the selected queues, 1 is complete"));
    CHECK(length("orders") == 2);
    CHECK(length("too small") == 0);
    CHECK(length("rejecting") == 0);
    CHECK(new_client().get("config") == "fresh");

    // Nothing is left to resume, so `latest` is the newer backup.
    publish("", "orders");
    back_up();
    recover({}, 1);
    CHECK(length("orders") == 3);
    CHECK_THAT(recover({"--queue", "caf*"}, 1), Contains("not UTF-8"));
}

TEST_CASE_METHOD(RecoveryScene, "a stream's history is not appended behind other messages") {
    client().declare_queue("audit", of_type("stream"));
    publish_many("audit", 3);
    back_up();
    CHECK_THAT(restore(), Contains("3 already there"));
    new_client().declare_queue("audit", of_type("stream"));
    new_client().publish("", "audit", "new");
    CHECK_THAT(recover({}, 1), Contains("audit.restored"));
    back_up();
    CHECK_THAT(recover({}, 1), Contains("0 messages into queue audit.restored"));
    CHECK(consume_all(new_broker(), vhost, "audit.restored", 3).size() == 3);
    new_client().publish("", "audit", "newer");
    CHECK(consume_all(new_broker(), vhost, "audit", 2).at(1).body == "newer");
}

TEST_CASE_METHOD(RecoveryScene, "a later backup of an unchanged stream adds nothing") {
    client().declare_queue("audit", of_type("stream"));
    publish_many("audit", 3);
    for (const auto* result : {"3 messages into queue audit ", "3 already there"}) {
        back_up();
        CHECK_THAT(recover(), Contains(result));
    }
}

TEST_CASE_METHOD(RecoveryScene, "a link that names a host waits for the printed command") {
    for (const auto* queue : {"inbox", "local", "orders"}) {
        client().declare_queue(queue);
    }
    const auto add_shovel = [&](const std::string& name, const std::string& uri) {
        broker.eval(
            R"(ok = rabbit_runtime_parameters:set(<<"scene">>, <<"shovel">>, <<")" + name +
            R"(">>, [{<<"src-uri">>, <<")" + uri + R"(">>}, {<<"src-queue">>, <<")" + name +
            R"(">>}, {<<"dest-uri">>, <<"amqp:///scene">>}, {<<"dest-queue">>, <<"orders">>}], none).)");
    };
    add_shovel("inbox", "amqp://127.0.0.1:" + std::to_string(broker.amqp_port()) + "/scene");
    add_shovel("local", "amqp:///scene");
    back_up();
    const auto shovels = [] {
        return new_broker()
            .eval(R"(length(rabbit_runtime_parameters:list(<<"scene">>, <<"shovel">>)).)")
            .as_unsigned();
    };
    recover({"--everything", "--hold-links"});
    CHECK(shovels() == 0U);
    const auto output = recover({"--everything"}, 1);
    CHECK(shovels() == 1U);
    run_printed(new_broker(), output, " --no-hold-links");
    CHECK(shovels() == 2U);
}

TEST_CASE_METHOD(RecoveryScene, "a copy of a vhost holds the local link to its original") {
    client().declare_queue("orders");
    broker.eval(R"(ok = rabbit_runtime_parameters:set(<<"scene">>, <<"shovel">>, <<"feed">>,
        [{<<"src-uri">>, <<"amqp:///scene">>}, {<<"src-exchange">>, <<"amq.fanout">>},
         {<<"src-exchange-key">>, <<"#">>},
         {<<"dest-uri">>, <<"amqp:///scene">>}, {<<"dest-queue">>, <<"orders">>}], none).)");
    back_up();
    const auto shovels_in = [&](const std::string& name) {
        return broker
            .eval("length(rabbit_runtime_parameters:list(<<\"" + name + "\">>, <<\"shovel\">>)).")
            .as_unsigned();
    };
    restore({"--to-vhost", "staging", "--parameters"}, 1);
    CHECK(shovels_in("staging") == 0U);
    broker.eval(R"(ok = rabbit_vhost:delete(<<"staging">>, <<>>).)");

    // In its own vhost, it is where it was.
    recreate_vhost();
    restore({"--parameters"});
    CHECK(shovels_in(vhost) == 1U);
}

TEST_CASE_METHOD(RecoveryScene, "a deleted user returns to a broker in use only on request") {
    harness::add_user(broker, "former", "secret");
    back_up();
    const auto has_user = [](const harness::Broker& node) {
        return node.eval(R"(rabbit_auth_backend_internal:exists(<<"former">>).)").is_atom("true");
    };
    restore_into(new_broker(), {"latest", "--everything"}, 0);
    CHECK(has_user(new_broker()));

    broker.eval(R"(rabbit_auth_backend_internal:delete_user(<<"former">>, <<>>).)");
    const auto output = restore_into(broker, {"latest", "--everything"}, 0);
    CHECK_FALSE(has_user(broker));
    run_printed(broker, output, " --restore-access --hold-links");
    CHECK(has_user(broker));
}

TEST_CASE_METHOD(RecoveryScene,
                 "a vhost's limit is raised before its queues, and tightened after") {
    const auto limit = GENERATE(50, 2);
    const auto delete_vhost = R"(catch rabbit_vhost:delete(<<"limited">>, <<>>), ok.)";
    harness::add_vhost(broker, "limited");
    for (const auto* queue : {"a", "b", "c"}) {
        AmqpClient(broker.amqp_port(), "limited").declare_queue(queue);
    }
    broker.eval(R"(rabbit_vhost_limit:set(<<"limited">>, [{<<"max-queues">>, )" +
                std::to_string(limit) + "}], <<>>).");
    back_up();
    broker.eval(delete_vhost);
    const auto& target = limit == 50 ? new_broker() : broker;
    CHECK_THAT(restore_into(target, {"latest", "--vhost", "limited"}, 0),
               Contains("queue c in vhost limited"));
    CHECK(target.eval(R"({ok, Limit} = rabbit_vhost_limit:queue_limit(<<"limited">>), Limit.)")
              .as_unsigned() == static_cast<std::uint64_t>(limit));
    target.eval(delete_vhost);
}

TEST_CASE_METHOD(RecoveryScene, "the messages of a shard go to the new node's shard") {
    harness::Broker old_broker({.plugins = {"rabbitmq_sharding"}});
    harness::add_vhost(old_broker, vhost);
    old_broker.eval(
        R"(ok = rabbit_policy:set(<<"scene">>, <<"shard">>, <<"^logs$">>, [{<<"shards-per-node">>, 2}], 0, <<"exchanges">>, <<>>).)");
    const auto publish_logs = [&](const harness::Broker& node) {
        AmqpClient publisher(node.amqp_port(), vhost);
        publisher.declare_exchange("logs", "x-modulus-hash");
        for (int key = 0; key < 20; ++key) {
            publisher.publish("logs", std::to_string(key), "line");
        }
    };
    publish_logs(old_broker);
    REQUIRE(harness::create_backup(old_broker, directory / "repository").exit_code == 0);
    const auto selection =
        GENERATE(std::vector<std::string>(), std::vector<std::string>{"--queue", "shard*"});
    recover(selection);
    recover(selection);
    publish_logs(new_broker());
    const auto shard = "sharding: logs - " + new_broker().node() + " - ";
    CHECK(length(shard + '0') + length(shard + '1') == 40);
}

TEST_CASE_METHOD(RecoveryScene, "without a pack of the newest backup, an earlier one is restored") {
    const auto packs = [&] {
        const std::filesystem::recursive_directory_iterator files(directory / "repository" /
                                                                  "packs");
        return std::set<std::filesystem::path>(begin(files), end(files));
    };
    client().declare_queue("orders");
    publish_many("orders", 3);
    back_up();
    const auto earlier = packs();
    publish("", "orders");
    back_up();
    for (const auto& pack : packs()) {
        if (!earlier.contains(pack) && is_regular_file(pack)) {
            std::filesystem::remove(pack);
        }
    }
    CHECK_THAT(recover({}, 1), Contains(" older than "));
    CHECK(length("orders") == 3);
}

TEST_CASE_METHOD(RecoveryScene, "a queue whose node was down comes from the last backup with it") {
    harness::Cluster cluster(3);
    harness::add_vhost(cluster.at(0), vhost);
    const auto publish_on = [&](std::size_t node, const std::string& queue) {
        AmqpClient publisher(cluster.at(node).amqp_port(), vhost);
        publisher.declare_queue(queue, of_type("classic"));
        publisher.publish("", queue, "order");
    };
    publish_on(0, "running");
    publish_on(2, "lost");
    REQUIRE(harness::create_backup(cluster.at(0), directory / "repository").exit_code == 0);
    cluster.at(2).stop();
    publish_on(0, "running");
    const std::vector<std::string> without_node{"--allow-missing", cluster.at(2).node()};
    REQUIRE(
        harness::create_backup(cluster.at(0), directory / "repository", without_node).exit_code ==
        0);

    for (int run = 0; run < 2; ++run) {
        CHECK_THAT(recover({}, 1), Contains("queue lost in vhost scene: its messages are from") &&
                                       Contains(" older than "));
        CHECK(length("running") == 2);
        CHECK(length("lost") == 1);
    }
}

TEST_CASE_METHOD(RecoveryScene, "omitted transient messages come from the last backup with them") {
    client().declare_queue("orders", of_type("classic"));
    publish("", "orders", {.persistent = false});
    back_up();
    publish("", "orders");
    publish("", "orders", {.persistent = false});
    {
        const harness::Patch near_watermark(broker, "rabbit_hot_backup_compat",
                                            "memory_headroom() -> 1.");
        harness::create_backup(broker, directory / "repository");
    }
    CHECK_THAT(recover({}, 1), Contains("its transient messages are from backup"));
    CHECK(length("orders") == 2);
}

TEST_CASE_METHOD(RecoveryScene, "a time or a period uses a quorum queue's log without being told") {
    client().declare_queue("orders", of_type("quorum"));
    back_up();
    const auto start = moment();
    publish_many("orders", 3);
    const auto middle = moment();
    publish_many("orders", 2);
    REQUIRE(consume_all(broker, vhost, "orders").size() == 5);
    back_up();

    const auto restore_as = [&](const std::string& copy, std::vector<std::string> words) {
        words.insert(words.end(), {"--queue", "scene/orders", "--as", copy});
        return restore_into(new_broker(), words, 0);
    };
    CHECK_THAT(restore_as("at", {"--at", middle}), Contains("Raft log"));
    CHECK(length("at") == 3);
    CHECK_THAT(restore_as("since", {"--since", start}), Contains("Raft log"));
    CHECK(length("since") == 5);
    restore_as("stored", {"--since", start, "--no-consumed"});
    CHECK(length("stored") == 0);
}

TEST_CASE_METHOD(RecoveryScene, "a period has what was purged between two backups") {
    harness::Broker logging(
        {.configuration = "hot_backup.undo_log = true\n", .repository = directory / "repository"});
    AmqpClient publisher(logging.amqp_port());
    publisher.declare_queue("orders", of_type("classic"));
    publisher.publish("", "orders", "in a backup");
    const auto start = moment();
    REQUIRE(harness::create_backup(logging, directory / "repository").exit_code == 0);
    publisher.publish("", "orders", "in the log");
    publisher.purge_queue("orders");
    CHECK_THAT(restore_into(logging, {"--since", start, "--queue", "orders"}, 0),
               Contains("undo log"));
    CHECK(publisher.get("orders") == "in a backup");
    CHECK(publisher.get("orders") == "in the log");
    CHECK_FALSE(publisher.get("orders"));
}

TEST_CASE_METHOD(RecoveryScene, "a repeated period does not replay its own restore") {
    const harness::Broker node({.repository = directory / "repository"});
    AmqpClient publisher(node.amqp_port());
    publisher.declare_queue("orders", of_type("quorum"));
    REQUIRE(harness::create_backup(node, directory / "repository").exit_code == 0);
    const auto start = moment();
    for (const auto* body : {"first", "equal", "equal"}) {
        publisher.publish("", "orders", body);
    }
    // No backup follows this time yet.
    const auto full = moment();
    REQUIRE(consume_all(node, "/", "orders").size() == 3);
    restore_into(node, {"--at", full, "--queue", "orders", "--as", "then"}, 0);
    CHECK(count(node, "/", "then") == 3);

    for (int run = 0; run < 3; ++run) {
        restore_into(node, {"--since", start, "--queue", "orders"}, 0);
        CHECK(count(node, "/", "orders") == 3);
    }
}

TEST_CASE_METHOD(RecoveryScene, "an undo skips what consumers have had from a restore") {
    const harness::Broker node(
        {.configuration = "hot_backup.undo_log = true\ncollect_statistics = fine\n",
         .repository = directory / "repository"});
    AmqpClient client(node.amqp_port());
    client.declare_queue("orders", of_type(GENERATE("classic", "quorum")));
    client.publish("", "orders", "in the backup");
    client.publish("", "orders", "still waiting");
    REQUIRE(harness::create_backup(node, directory / "repository").exit_code == 0);
    client.publish("", "orders", "later");
    client.purge_queue("orders");
    restore_into(node, {"latest", "--queue", "orders"}, 0);
    REQUIRE(client.get("orders") == "in the backup");

    run(node, {"undo", "orders", "--into", node.node(), "--repository", directory / "repository"},
        0);
    CHECK(client.get("orders") == "still waiting");
    CHECK(client.get("orders") == "later");
    CHECK_FALSE(client.get("orders"));
}

TEST_CASE_METHOD(RecoveryScene, "over AMQP, routing keys are kept and nothing is repeated") {
    client().declare_queue("orders");
    client().bind_queue("orders", "amq.topic", "order.*");
    publish("amq.topic", "order.paid");
    back_up();
    into = "amqp://guest:guest@127.0.0.1:" + std::to_string(new_broker().amqp_port());
    restore();
    CHECK_THAT(restore({}, 1), Contains("--append"));
    const auto restored = consume_all(new_broker(), vhost, "orders");
    REQUIRE(restored.size() == 1);
    CHECK(restored[0].routing_key == "order.paid");
    restore({}, 1);
    restore({"--append", "--default-exchange"});
    CHECK(consume_all(new_broker(), vhost, "orders").at(0).routing_key == "orders");
}

}  // namespace defaults_cases
