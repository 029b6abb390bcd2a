// A cluster stays recovered: lost nodes return, partitions make two backups, and nodes are
// replaced.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace fence_cases {
namespace {

using namespace harness;
using Catch::Contains;

// Returns all output.
std::string run_on(const Broker& node, const std::string& arguments, int status = 0) {
    const auto result = node.shell("rabbitmq-hot-backup " + arguments, default_deadline);
    INFO(arguments << '\n' << result.output << result.error_output);
    REQUIRE(result.exit_code == status);
    return result.output + result.error_output;
}

bool connects(const Broker& from, const Broker& to) {
    return from.call("net_adm", "ping", {erlang::atom(to.node())}).is_atom("pong");
}

void await_members(const Broker& node, std::size_t members) {
    wait_for("the members of " + node.node(), [&] { return running_members(node) == members; });
}

// Waits until the fence has polled several times without starting the program.
void await_backoff(const Broker& node) {
    node.eval("erlang:trace_pattern({rabbit_hot_backup_fence, '_', '_'}, true, [call_count]).");
    // The node polls by itself, because each request costs a connection.
    node.eval(R"(
        Calls = fun(Name) ->
                    element(2, erlang:trace_info({rabbit_hot_backup_fence, Name, 1}, call_count))
                end,
        Await = fun Again() ->
                    Polls = Calls(poll),
                    Reviews = Calls(review),
                    case Reviews > 0 andalso Polls - Reviews >= 3 of
                        true -> ok;
                        false -> timer:sleep(100), Again()
                    end
                end,
        Await().)",
              default_deadline);
}

// The queue's log has the forced change of its members, which has no time.
void check_replays(const Broker& node, const std::string& before, hot_backup::Timestamp published) {
    // Raft's times are whole milliseconds.
    const auto later = hot_backup::to_text(published + std::chrono::milliseconds(1));
    for (const auto& arguments : {"messages --since " + before, "messages --as-of " + later,
                                  "search aft --since " + before}) {
        CHECK_THAT(run_on(node, arguments + " --queue orders"), Contains("after"));
    }
}

// The fenced nodes have a majority, and still copy to the common destination.
void check_fenced_round(const Broker& fenced, const Broker& survivor, const std::string& copy) {
    const auto round = fenced.shell("rabbitmq-hot-backup run-now", default_deadline);
    INFO(round.output << round.error_output);
    const auto from_copy = " --repository " + copy;
    REQUIRE_THAT(run_on(survivor, "list" + from_copy), Contains("timeline initial-fenced"));
    CHECK_THAT(run_on(survivor, "messages latest --queue orders" + from_copy),
               Contains("\"after\""));
    CHECK_THAT(run_on(survivor, "restore latest --queue orders --as rescued" + from_copy),
               Contains("`recover-cluster` has fenced"));
    AmqpClient client(survivor.amqp_port());
    CHECK(client.get("rescued") == "after");
    client.delete_queue("rescued");
}

// It joins by peer discovery while it boots.
void replace(Broker& node, const Broker& member) {
    std::filesystem::rename(node.data_directory(), node.directory() / "lost");
    const auto file = node.directory() / "rabbitmq.conf";
    write_file(file, read_file(file) +
                         "cluster_formation.peer_discovery_backend = classic_config\n"
                         "cluster_formation.classic_config.nodes.1 = " +
                         member.node() +
                         "\ncluster_formation.classic_config.nodes.2 = " + node.node() + '\n');
    node.start();
    node.await();
}

void require_peer_discovery_retries() {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        skip("peer discovery waits for a fence from RabbitMQ 3.13 on");
    }
}

}  // namespace

TEST_CASE("lost nodes stay out, across restarts, until they are empty or readmitted") {
    require_peer_discovery_retries();
    const TempDir offsite;
    const std::string copy = offsite / "copy";
    Cluster cluster(3, {.configuration = "hot_backup.copy_to = " + copy +
                                         "\nhot_backup.schedule = @yearly"
                                         "\nhot_backup.schedule.allow_missing = true"
                                         "\nhot_backup.undo_log = true"
                                         "\nhot_backup.message_log.queues = ^orders$\n"});
    Broker& a = cluster.at(0);
    Broker& b = cluster.at(1);
    Broker& c = cluster.at(2);
    AmqpClient(a.amqp_port())
        .declare_queue("orders", {.arguments = {{"x-queue-type", {"quorum"}}}});
    run_on(a, "run-now");
    const auto before = hot_backup::to_text(hot_backup::now());
    b.kill9();
    c.kill9();
    await_members(a, 1);
    CHECK_THAT(run_on(a, "recover-cluster --lost " + b.node() + " --lost " + c.node()),
               Contains("cluster: fence") && !Contains("WARNING"));
    AmqpClient(a.amqp_port()).publish("", "orders", "after");
    const auto published = hot_backup::now();
    run_on(a, "run-now");
    check_replays(a, before, published);
    for (auto* node : {&b, &c}) {
        write_file(node->data_directory() / "force_load", "");
        node->start();
    }
    b.await();
    c.await();
    CHECK_FALSE(connects(b, a));
    check_fenced_round(b, a, copy);
    // They call it throughout its boot.
    b.eval("spawn(fun F() -> [persistent_term:put(reached, true) || is_pid(rpc:call('" + a.node() +
           "', erlang, whereis, [rabbitmq_metadata]))], timer:sleep(20), F() end), ok.");
    a.kill9();
    a.start();
    a.await();
    CHECK(b.eval("persistent_term:get(reached, false).").is_atom("false"));
    CHECK_FALSE(connects(c, a));
    CHECK(AmqpClient(a.amqp_port()).get("orders") == "after");
    await_backoff(a);

    b.kill9();
    c.kill9();
    replace(b, a);
    await_members(a, 2);
    const auto fence_of_b = b.data_directory() / "rabbitmq_metadata/hot_backup_fence";
    wait_for("the new member's fence", [&] { return std::filesystem::exists(fence_of_b); });
    const auto is_fenced = [&] {
        return b.eval("erlang:get_cookie('" + c.node() + "') =/= erlang:get_cookie().")
            .is_atom("true");
    };
    CHECK(is_fenced());
    run_on(a, "recover-cluster --readmit " + c.node());
    CHECK_FALSE(is_fenced());
    second_act(a, {.quorum_queue = "orders"});
}

TEST_CASE(
    "a partition's minority is not the latest backup, and its replacement starts no timeline") {
    require_peer_discovery_retries();
    if (std::ranges::count(metadata_stores(), "mnesia") == 0) {
        skip("only with Mnesia does a minority create backups");
    }
    const TempDir shared;
    Cluster cluster(3, {.metadata_store = "mnesia", .repository = shared / "repository"});
    Broker& a = cluster.at(0);
    Broker& b = cluster.at(1);
    Broker& c = cluster.at(2);
    AmqpClient(c.amqp_port()).declare_queue("on_c");
    run_on(a, "create");
    c.eval(
        "[erlang:set_cookie(N, apart) || N <- nodes()], [erlang:disconnect_node(N) || N <- "
        "nodes()].");
    await_members(a, 2);
    await_members(c, 1);
    AmqpClient(a.amqp_port()).declare_queue("later");
    run_on(a, "create --allow-missing " + c.node());
    run_on(c, "create --allow-missing " + a.node() + " --allow-missing " + b.node());
    run_on(a, "prune --keep-last 1");
    CHECK_THAT(run_on(a, "restore latest --queue later"),
               Contains("minority side of a network partition"));
    CHECK_THAT(run_on(a, "undo --no-backup"), !Contains("later"));

    c.kill9();
    const auto recovery = "recover-cluster --lost " + c.node();
    CHECK_THAT(run_on(a, recovery, 1), Contains("but it created backup"));
    CHECK_THAT(run_on(a, recovery + " --assume-down " + c.node()),
               Contains("has the survivors as they were"));
    CHECK_THAT(run_on(a, "show latest"), Contains("`recover-cluster` created it"));
    replace(c, a);
    await_members(a, 3);
    run_on(a, "create");
    run_on(a, "create");
    CHECK(a.call("rabbit_hot_backup_identity", "timeline", {}) == erlang::binary("initial"));
    run_on(a, "prune --keep-last 1");
    CHECK_THAT(run_on(a, "history --queue on_c"), Contains("on_c"));
    second_act(a, {.classic_queue = "later"});
}

}  // namespace fence_cases
