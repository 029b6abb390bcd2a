// Some nodes of a cluster are restored while others of it run, or run again.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/tools/document.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace beside_cluster_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

using Arguments = std::vector<std::string>;

std::string back_up(const Broker& broker, const fs::path& repository, const Arguments& more = {}) {
    const auto created = create_backup(broker, repository, more);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    return created.line("summary").at("backup");
}

CliResult restore(const Broker& node, const fs::path& repository, const Arguments& more,
                  Environment environment = {}) {
    Arguments arguments{"restore",      "latest",   "--target-dir", node.data_directory(),
                        "--repository", repository, "--json",       "--force"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    environment.merge(node.client_environment());
    return run_cli(arguments, {.environment = environment});
}

// What the node's init container finds on a new volume: the outcome, or the error with its hint.
std::string start_if_lost(const Broker& member, const std::string& node,
                          const fs::path& repository) {
    const TempDir volume;
    const auto result = run_cli({"restore", "latest", "--if-lost", "--target-dir", volume / node,
                                 "-r", repository, "--json"},
                                member.client_options());
    CHECK(fs::is_empty(volume.path()));
    return result.exit_code == 0 ? result.line("summary").at("outcome").get<std::string>()
                                 : result.line("error").dump();
}

// What each of the other nodes was found to do, in the order of their names.
Arguments states(const CliResult& restored) {
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    Arguments found;
    const auto summary = restored.line("summary");
    for (const auto& node : summary.at("other_nodes")) {
        found.push_back(node.at("state"));
    }
    return found;
}

void declare(const Broker& broker, const std::string& name, const std::string& type) {
    AmqpClient client(broker.amqp_port());
    client.declare_queue(name, {.arguments = {{"x-queue-type", {type}}}});
    client.publish("", name, "old");
}

void check_refused(const CliResult& refused, const Broker& running, const Broker& node) {
    CHECK_THAT(check_one_error(refused, 1), Catch::Contains(running.node() + ", ") ||
                                                Catch::Contains(running.node() + " is running") ||
                                                Catch::Contains(running.node() + " are running"));
    CHECK_THAT(std::string(refused.line("error").at("hint")),
               Catch::Contains("forget_cluster_node " + node.node()) &&
                   Catch::Contains("One node of a cluster is lost"));
}

}  // namespace

TEST_CASE("one node is not restored beside its cluster, and an empty one takes its place") {
    Cluster cluster(3);
    const Broker& first = cluster.at(0);
    Broker& lost = cluster.at(2);
    for (const auto& type : queue_types()) {
        declare(lost, type, type);
    }
    const TempDir files;
    const auto repository = files / "repository";
    back_up(first, repository);
    lost.kill9();
    const Arguments part{"--part", lost.node()};
    check_refused(restore(lost, repository, part), first, lost);
    CHECK(fs::exists(lost.data_directory() / "msg_stores"));

    CHECK(start_if_lost(lost, lost.node(), repository) == "join_cluster");
    CHECK(start_if_lost(lost, "added@localhost", repository) == "join_cluster");

    // Without the cookie nobody can tell what the others are.
    const auto blind = restore(lost, repository, part, {{"HOME", files / "absent"}});
    CHECK_THAT(check_one_error(blind, 1), Catch::Contains("cannot determine whether"));
    CHECK_THAT(std::string(blind.line("error").at("hint")),
               Catch::Contains("--assume-down " + first.node()));
    const auto for_people = run_cli(
        {"restore", "latest", "--part", lost.node(), "--target-dir", files / "node", "--repository",
         repository, "--assume-down", first.node(), "--assume-down", cluster.at(1).node()},
        {.environment = {{"HOME", files / "absent"},
                         {"ERL_EPMD_PORT", lost.client_environment().at("ERL_EPMD_PORT")}}});
    CHECK(for_people.exit_code == 0);
    CHECK_THAT(for_people.error_output,
               Catch::Contains("--cookie-file") && Catch::Contains(first.node()));

    const auto on_purpose = restore(lost, repository, {"--part", lost.node(), "--beside-cluster"});
    CHECK(states(on_purpose) == Arguments{"member", "member"});

    // The manual's way, as it is written there.
    const tools::Names names{{"rabbit@a", first.node()},
                             {"rabbit@c", lost.node()},
                             {"/var/lib/rabbitmq/mnesia", lost.data_base()},
                             {"//orders", "//classic"},
                             {"audit", "stream"}};
    const auto steps = tools::commands_below("restore.md", "One node of a cluster is lost", names);
    REQUIRE(steps.size() == 4);
    const auto run_on = [&](Broker& broker, const Arguments& commands) {
        for (const auto& command : commands) {
            INFO(command);
            if (command.find("add_replica") != std::string::npos && !can_check_streams()) {
                continue;
            }
            Result result;
            wait_for("the other replicas of the stream", 1min, [&] {
                result = tools::run_command(
                    broker, command, {{"RABBITMQ_HOT_BACKUP_REPOSITORY", repository.string()}});
                return result.error_output.find("out_of_sync_replica") == std::string::npos;
            });
            INFO(result.output << result.error_output);
            CHECK(result.exit_code == 0);
        }
    };
    wait_for("other leaders", [&] {
        const auto leaders = first.eval(
            "[catch amqqueue:qnode(Q) || Q <- rabbit_amqqueue:list(), "
            "amqqueue:get_type(Q) =/= rabbit_classic_queue].");
        return erlang::to_string(leaders, 100'000).find(lost.node()) == std::string::npos;
    });
    run_on(cluster.at(0), steps[0]);
    run_on(lost, steps[1]);
    run_on(cluster.at(0), steps[2]);
    run_on(cluster.at(0), steps[3]);
    cluster.wait_until_whole();
    CHECK_THAT(first.rabbitmqctl({"list_queues", "name", "members"}), Catch::Contains(lost.node()));
    for (const auto& type : queue_types()) {
        INFO(type);
        if (type != "stream") {
            CHECK(AmqpClient(first.amqp_port()).get(type) == "old");
        }
    }
}

TEST_CASE("a whole cluster is restored node by node, also where some have started") {
    Cluster cluster(3);
    declare(cluster.at(0), "quorum", "quorum");
    const TempDir files;
    const auto repository = files / "repository";
    const auto complete = back_up(cluster.at(0), repository);
    const auto names_explicit_step = Catch::Contains("restore " + complete + " --part");
    cluster.kill9();
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        Broker& node = cluster.at(number);
        CHECK_THAT(start_if_lost(node, node.node(), repository), names_explicit_step);
        const auto restored = restore(node, repository, {"--part", node.node()});
        INFO(restored.output);
        const auto found = states(restored);
        CHECK(std::ranges::count(found, "restored") == static_cast<std::ptrdiff_t>(number));
        CHECK(std::ranges::count(found, "down") == static_cast<std::ptrdiff_t>(2 - number));
        node.start();
        // Before it has its name, RabbitMQ starts a node of another one on the same port.
        wait_for("the node to have its name", 60s, [&] {
            try {
                return node.eval("node().").is_atom(node.node());
            } catch (const hot_backup::Error&) {
                return false;
            }
        });
    }
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        cluster.at(number).await();
    }
    cluster.wait_until_whole();
    CHECK(AmqpClient(cluster.at(1).amqp_port()).get("quorum") == "old");

    // Now it has gone on, and the same part is an old one.
    Broker& lost = cluster.at(2);
    lost.kill9();
    check_refused(restore(lost, repository, {"--part", lost.node()}), cluster.at(0), lost);

    // A minority is not joined, and a backup without one node is not recommended.
    back_up(cluster.at(0), repository, {"--allow-missing", lost.node()});
    cluster.at(1).kill9();
    CHECK_THAT(start_if_lost(lost, lost.node(), repository), names_explicit_step);
}

TEST_CASE("a node that has joined a cluster since its backup is not restored beside it") {
    const TempDir files;
    const auto repository = files / "repository";
    // Both are alone, in one epmd and with one cookie.
    Broker first({.cookie = "TOGETHER"});
    Broker second({.cookie = "TOGETHER"});
    back_up(second, repository);
    harness::join(second, first.node());
    back_up(second, files / "member", {"--this-node"});
    // In this copy, no backup knows the cluster.
    fs::copy(repository, files / "earlier", fs::copy_options::recursive);
    wait_until_idle(second);
    back_up(first, repository);
    second.kill9();
    check_refused(restore(second, files / "earlier", {}), first, second);

    // A backup of the member alone names its cluster, wherever it is restored.
    check_refused(run_cli({"restore", "latest", "--target-dir", files / "elsewhere", "--repository",
                           files / "member", "--json"},
                          {.environment = second.client_environment()}),
                  first, second);

    // Its disk is gone, too: then a later backup knows the cluster.
    fs::remove_all(second.data_directory());
    const auto alone = run_cli({"list", "--repository", repository, "--json"}).lines.front();
    check_refused(run_cli({"restore", alone.at("backup"), "--target-dir", second.data_directory(),
                           "--repository", repository, "--json"},
                          {.environment = second.client_environment()}),
                  first, second);
}

}  // namespace beside_cluster_cases
