// A restored node finishes its restore itself, and a clone holds its links.
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <set>

namespace first_start_cases {
namespace {

using namespace harness;
using Catch::Contains;
using Bodies = std::multiset<std::string>;
using Clock = std::chrono::steady_clock;
namespace fs = std::filesystem;

constexpr std::chrono::seconds delay{15};
constexpr int batch = 20;

void skip_without_transient_messages() {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        skip("backups have transient messages from RabbitMQ 3.13");
    }
}

Bodies batch_of(const std::string& name) {
    Bodies bodies;
    for (int number = 0; number < batch; ++number) {
        bodies.insert(name + std::to_string(number));
    }
    return bodies;
}

Bodies operator+(Bodies first, Bodies second) {
    first.merge(second);
    return first;
}

void declare(const Broker& home, const std::string& name, const std::string& type,
             AmqpTable arguments = {}) {
    arguments.push_back({"x-queue-type", {type}});
    AmqpClient(home.amqp_port()).declare_queue(name, {.arguments = std::move(arguments)});
    await_metadata_replication(home);
}

AmqpTable delay_into(const std::string& target) {
    return {{"x-message-ttl", {static_cast<std::int32_t>(delay.count() * 1000)}},
            {"x-dead-letter-exchange", {std::string()}},
            {"x-dead-letter-routing-key", {target}}};
}

void publish(const Broker& broker, const std::string& queue, const std::string& name,
             const PublishOptions& options = {}) {
    AmqpClient client(broker.amqp_port());
    for (const auto& body : batch_of(name)) {
        client.send("", queue, body, options);
        REQUIRE(client.next_event(default_deadline));
    }
}

Bodies take_all(AmqpClient& client, const std::string& queue) {
    Bodies bodies;
    while (const auto body = client.get(queue)) {
        bodies.insert(*body);
    }
    return bodies;
}

std::unique_ptr<AmqpClient> earliest_client(const Broker& broker) {
    return wait_for("a connection", [&]() -> std::unique_ptr<AmqpClient> {
        try {
            return std::make_unique<AmqpClient>(broker.amqp_port());
        } catch (const hot_backup::Error&) {
            return nullptr;
        }
    });
}

std::string run(const Broker& broker, const std::string& arguments, int exit_code = 0) {
    const auto result = broker.shell("rabbitmq-hot-backup " + arguments, default_deadline);
    INFO(arguments << '\n' << result.output << result.error_output);
    REQUIRE(result.exit_code == exit_code);
    return result.output + result.error_output;
}

std::string back_up(const Broker& broker, const fs::path& repository) {
    const auto created = create_backup(broker, repository);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    return created.line("summary").at("backup");
}

fs::path pending_of(const Broker& broker) {
    return broker.data_directory() / "rabbitmq_metadata/hot_backup_pending";
}

void await_cleanup(const Broker& broker) {
    wait_for("the removal of the pending files", [&] { return !fs::exists(pending_of(broker)); });
}

std::string check(const Broker& broker) {
    const auto result = broker.shell("rabbitmq-hot-backup check", default_deadline);
    return result.output + result.error_output;
}

void add_shovel(const Broker& broker, const std::string& name, const std::string& source_uri,
                const std::string& from, const std::string& to) {
    const nlohmann::json value{
        {"src-uri", source_uri}, {"src-queue", from}, {"dest-uri", "amqp://"}, {"dest-queue", to}};
    broker.rabbitmqctl({"set_parameter", "shovel", name, value.dump()});
}

std::string link_names(const Broker& broker) {
    return erlang::to_string(broker.eval(
        "lists:sort([binary_to_atom(proplists:get_value(name, P)) || C <- [<<\"shovel\">>, "
        "<<\"federation-upstream\">>], P <- rabbit_runtime_parameters:list_component(C)])."));
}

// A node that has lost its data, and was restored with 20 messages of each kind.
struct LostNode {
    Broker broker{{.plugins = {"rabbitmq_shovel"}, .await = false}};
    TempDir files;
    fs::path repository = files / "repository";
    std::string id;

    LostNode() {
        skip_without_transient_messages();
        broker.await();
        declare(broker, "work", "quorum");
        declare(broker, "delay", "classic", delay_into("work"));
        declare(broker, "plain", "classic");
        publish(broker, "plain", "kept");
        publish(broker, "plain", "transient", {.persistent = false});
        const auto sent = Clock::now();
        const PublishOptions expiring{.persistent = false,
                                      .expiration = std::to_string(delay.count() * 1000)};
        publish(broker, "plain", "expired", expiring);
        publish(broker, "delay", "job");
        publish(broker, "delay", "transient job", {.persistent = false});
        const auto due = Clock::now() + delay;
        id = back_up(broker, repository);
        REQUIRE(Clock::now() < sent + delay);
        broker.power_off();
        for (const auto& entry : fs::directory_iterator(broker.data_base())) {
            fs::remove_all(entry);
        }
        CHECK_THAT(run(broker, "restore latest --if-lost -r " + repository.string() +
                                   " --target-dir " + broker.data_directory().string()),
                   Contains("60 transient messages") && !Contains("--missing"));
        wait_for("the jobs to be due", [&] { return Clock::now() > due; });
    }
};

}  // namespace

TEST_CASE("no message is dropped that expires while its target elects a leader") {
    Broker broker;
    const TempDir files;
    declare(broker, "work", "quorum");
    declare(broker, "delay", "classic", delay_into("work"));
    // They expire throughout the boot, which starts when the first one is due.
    const auto first_due = Clock::now() + delay / 3;
    Bodies sent;
    {
        AmqpClient client(broker.amqp_port());
        for (auto ttl = delay / 3 + std::chrono::milliseconds(0); ttl < delay;
             ttl += std::chrono::milliseconds(5)) {
            const auto body = std::to_string(ttl.count());
            client.send("", "delay", body, {.expiration = body});
            sent.insert(body);
        }
        for (std::size_t confirmed = 0; confirmed < sent.size();) {
            confirmed = std::get<Confirm>(client.next_event(default_deadline).value()).number;
        }
    }
    back_up(broker, files / "repository");
    broker.power_off();
    for (const auto& entry : fs::directory_iterator(broker.data_base())) {
        fs::remove_all(entry);
    }
    run(broker, "restore latest --if-lost -r " + (files / "repository").string() +
                    " --target-dir " + broker.data_directory().string());
    wait_for("the first message to be due", [&] { return Clock::now() > first_due; });
    broker.start();
    const auto client = earliest_client(broker);
    wait_for("the last message to expire", [&] { return client->queue_length("delay") == 0; });
    // It follows the last dead letter.
    AmqpClient publisher(broker.amqp_port());
    publisher.send("", "delay", "end", {.expiration = "0"});
    Bodies received;
    wait_for("the end", [&] {
        received.merge(take_all(*client, "work"));
        return received.erase("end") > 0;
    });
    CHECK(received.size() == sent.size());
    CHECK((received == sent));
}

TEST_CASE_METHOD(LostNode, "the first client gets the transient and overdue messages once") {
    fs::rename(repository, files / "elsewhere");
    // This boot fails at its listeners, after the messages were delivered.
    const Epmd occupant;
    const auto configuration = broker.directory() / "rabbitmq.conf";
    fs::copy_file(configuration, files / "rabbitmq.conf");
    std::ofstream(configuration, std::ios::app)
        << "\nlisteners.tcp.taken = 127.0.0.1:" << occupant.port() << '\n';
    broker.start();
    wait_for("the boot to fail", [&] { return !broker.running(); });
    CHECK_THAT(broker.log(), Contains("transient or overdue messages of backup " + id));
    fs::copy_file(files / "rabbitmq.conf", configuration, fs::copy_options::overwrite_existing);

    broker.start();
    const auto client = earliest_client(broker);
    CHECK(take_all(*client, "plain") == batch_of("kept") + batch_of("transient"));
    CHECK(take_all(*client, "work") == batch_of("job") + batch_of("transient job"));
    broker.await();
    await_cleanup(broker);
    CHECK_THAT(check(broker), !Contains("not finished"));

    for (const std::string option : {"--missing", "--overdue"}) {
        CHECK_THAT(run(broker, "restore " + id + " --all " + option + " -r " +
                                   (files / "elsewhere").string()),
                   Contains("has finished the restore"));
    }
    CHECK(take_all(*client, "plain") + take_all(*client, "work") == Bodies());
}

TEST_CASE_METHOD(LostNode, "a node that has served without the plugin reports what it may lack") {
    broker.rabbitmq_plugins({"disable", "--offline", "rabbitmq_hot_backup"});
    broker.start();
    broker.await();
    broker.rabbitmq_plugins({"enable", "rabbitmq_hot_backup"});
    wait_for("the problem", [&] { return Contains("not finished").match(broker.log()); });
    CHECK_THAT(check(broker), Contains("queue delay in vhost /") && Contains("--overdue"));
    AmqpClient client(broker.amqp_port());
    CHECK(take_all(client, "plain") == batch_of("kept") + batch_of("transient"));

    const auto later = back_up(broker, repository);
    CHECK_THAT(run(broker, "show " + later + " --list files -r " + repository.string()),
               Contains("msg_stores") && !Contains("hot_backup_pending"));
    run(broker, "restore " + id + " --all --overdue -r " + repository.string());
    CHECK(take_all(client, "work") == batch_of("job") + batch_of("transient job"));
    fs::remove_all(pending_of(broker));
    CHECK_THAT(check(broker), !Contains("not finished"));
}

TEST_CASE("the members of a restored cluster finish it once, although one starts late") {
    skip_without_transient_messages();
    if (tested_version() < hot_backup::RabbitmqVersion{4, 2, 0}) {
        skip("with Mnesia, no member starts before all others");
    }
    Cluster cluster(3, {.await = false});
    Broker& first = cluster.at(0);
    Broker& late = cluster.at(2);
    declare(first, "work", "quorum");
    declare(late, "late work", "classic");
    declare(first, "quorum delay", "quorum", delay_into("work"));
    declare(first, "to work", "classic", delay_into("work"));
    declare(first, "to late work", "classic", delay_into("late work"));
    declare(late, "late to work", "classic", delay_into("work"));
    publish(first, "late work", "transient", {.persistent = false});
    const auto sent = Clock::now();
    for (const auto* queue : {"quorum delay", "to work", "to late work", "late to work"}) {
        publish(first, queue, queue);
    }
    const auto due = Clock::now() + delay;
    const TempDir repository;
    const auto id = back_up(first, repository / "shared");
    REQUIRE(Clock::now() < sent + delay);
    cluster.kill9();
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        const Broker& node = cluster.at(number);
        run(node, "restore " + id + " --force -r " + (repository / "shared").string() + " --part " +
                      node.node() + " --target-dir " + node.data_directory().string());
    }
    wait_for("the jobs to be due", [&] { return Clock::now() > due; });

    first.start();
    cluster.at(1).start();
    const auto client = earliest_client(first);
    CHECK(take_all(*client, "work") == batch_of("quorum delay") + batch_of("to work"));
    first.await();
    CHECK_THAT(check(first), Contains("queue late work in vhost /, which is down"));

    // RabbitMQ delivers these itself, and the client may have them before the node can compare.
    client->consume("work", 0, {.acknowledge = false});
    late.start();
    cluster.wait_until_whole();
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        await_cleanup(cluster.at(number));
    }
    AmqpClient other(late.amqp_port());
    other.publish("", "work", "end");
    Bodies consumed;
    while (!consumed.contains("end")) {
        consumed.insert(client->next_delivery(default_deadline).value().body);
    }
    CHECK(consumed == batch_of("late to work") + Bodies{"end"});
    CHECK(take_all(other, "late work") == batch_of("transient") + batch_of("to late work"));
}

TEST_CASE("a clone holds the links that name a host, and a rollback starts them") {
    const std::vector<std::string> plugins{"rabbitmq_shovel", "rabbitmq_federation"};
    Broker original({.plugins = plugins});
    const auto uri = "amqp://127.0.0.1:" + std::to_string(original.amqp_port());
    for (const auto* queue : {"orders", "copied", "inbox", "moved", "federated"}) {
        declare(original, queue, "classic");
    }
    add_shovel(original, "remote", uri, "orders", "copied");
    add_shovel(original, "local", "amqp://", "inbox", "moved");
    original.rabbitmqctl({"set_parameter", "federation-upstream", "upstream",
                          nlohmann::json{{"uri", uri}, {"queue", "orders"}}.dump()});
    set_policy(original, {"/", "federate", "^federated$", R"({"federation-upstream":"upstream"})"});
    const auto id = back_up(original, original.repository());
    original.eval(
        "[rabbit_runtime_parameters:clear(<<\"/\">>, C, N, <<>>) || {C, N} <- [{<<\"shovel\">>, "
        "<<\"remote\">>}, {<<\"federation-upstream\">>, <<\"upstream\">>}]].");
    publish(original, "orders", "order");

    const TempDir base;
    const auto restore = "restore " + id + " --force --target-dir ";
    const auto as_clone = restore + (base / original.node()).string();
    CHECK_THAT(run(original, as_clone + " --no-hold-links"), !Contains("Held"));
    CHECK_THAT(run(original, as_clone + " --hold-links"), Contains("shovel local"));
    CHECK_THAT(run(original, as_clone, 1),
               Contains("shovel remote") && !Contains("shovel local") &&
                   Contains("--everything --definitions-only --no-hold-links"));
    {
        const Broker clone({.plugins = plugins, .data = base.path(), .node = original.node()});
        AmqpClient consumer(clone.amqp_port());
        consumer.consume("federated", 0);
        publish(clone, "inbox", "mail");
        await_depth(clone, "moved", batch);
        CHECK(link_names(clone) == "[local]");
        await_cleanup(clone);
        CHECK(AmqpClient(original.amqp_port()).queue_length("orders") == batch);
    }

    original.stop();
    CHECK_THAT(run(original, restore + original.data_directory().string()), !Contains("Held"));
    original.start();
    CHECK_THAT(link_names(original), Contains("remote") && Contains("upstream"));
}

}  // namespace first_start_cases
