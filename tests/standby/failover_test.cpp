// A standby is inert, needs no repository for its promotion, and stays promoted.
#include "tests/cli/check_items.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/broker_definitions.hpp"
#include "tests/standby/rule_traffic.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace failover_cases {

using namespace harness;
using namespace standby_test;
using namespace std::chrono_literals;
using Catch::Contains;
using nlohmann::json;
namespace fs = std::filesystem;

namespace {

std::set<json> exported(const Broker& broker, const char* kind) {
    return integration::exported_definitions(broker).at(kind);
}

std::uint32_t rule_length(const Broker& broker, const std::string& queue) {
    return AmqpClient(broker.amqp_port(), RuleTraffic::vhost).queue_length(queue);
}

void set_disk_alarm(const Broker& broker, bool raised) {
    broker.eval(raised ? "rabbit_alarm:set_alarm({{resource_limit, disk, node()}, []}), "
                         "rabbit_alarm:get_alarms()."
                       : "rabbit_alarm:clear_alarm({resource_limit, disk, node()}), "
                         "rabbit_alarm:get_alarms().");
}

// The alarm holds the promotion after it has released the policies.
void interrupt_promotion(const Broker& standby) {
    set_disk_alarm(standby, true);
    CHECK_THAT(standby_error(standby, {"status"}, 1), Contains("alarm: disk"));
    CHECK_THAT(standby_error(standby, {"promote", "--dry-run"}, 1), Contains("disk alarm"));
    const auto checked =
        run_cli({"check", "--node", standby.node(), "--json"}, standby.client_options());
    CHECK_THAT(cli_test::check_item(checked, "standby"), Contains("failed") && Contains("alarm"));
    {
        Process promotion(cli_path(), standby_arguments(standby, {"promote"}),
                          standby.client_options());
        wait_for("the alarm to be named", 2min,
                 [&] { return promotion.output().find("blocked") != std::string::npos; });
    }
    set_disk_alarm(standby, false);
}

void probe(const Broker& standby, const std::string& queue, bool exclusive) {
    AmqpClient client(standby.amqp_port());
    client.declare_queue(queue, {.exclusive = exclusive});
    publish_numbers(client, queue, 1, 2);
    CHECK(client.get(queue) == "1");
}

}  // namespace

TEST_CASE("a standby is inert, and is promoted from its local copy") {
    skip_without_standby();
    const Broker primary;
    const Broker standby;
    RuleTraffic traffic(primary);
    AmqpClient lessee(primary.amqp_port());
    declare(lessee, "leased", "quorum", {{"x-expires", {600'000}}});
    declare(lessee, "backlog", "classic");
    set_policy(primary, {"/", "day", "backlog",
                         R"({"message-ttl": 86400000, "dead-letter-exchange": "x"})"});
    publish_numbers(lessee, "leased", 1, 3);
    publish_numbers(lessee, "backlog", 1, 3);
    import_definitions(standby, integration::exported_definitions(primary).dump());

    const std::vector<std::string> follow{"--once", "-r", primary.repository()};
    traffic.step();
    REQUIRE(
        run_cli({"protect", back_up(primary).at("backup"), "-r", primary.repository()}).exit_code ==
        0);
    expect_standby(standby, follow);
    const auto ledger = traffic.step();
    const auto last = back_up(primary).at("backup");
    const auto state = expect_standby(standby, follow);
    const fs::path copy = state.at("local_copy").get<std::string>();
    CHECK(std::distance(fs::directory_iterator(copy / "manifests"), {}) == 1);
    CHECK(state.at("deferred_messages") == 14);
    CHECK(AmqpClient(standby.amqp_port()).queue_length("backlog") == 3);
    for (const std::string type : {"classic", "quorum"}) {
        CHECK(rule_length(standby, type + ".work") == rule_length(primary, type + ".work"));
        CHECK(rule_length(standby, type + ".slow") == 0);
    }
    const auto restored = run_cli(
        {"restore", "latest", "-r", primary.repository(), "--into", standby.node(), "--all"},
        standby.client_options());
    CHECK(restored.exit_code == 2);
    CHECK_THAT(restored.error_output, Contains("is a standby"));
    const auto before_promotion = integration::exported_definitions(standby);
    const auto rehearsed = expect_standby(standby, {"promote", "--dry-run"});
    CHECK(rehearsed.at("backup") == last);
    // The backlog has a TTL, so it is delivered again with its deadlines.
    CHECK(rehearsed.at("to_deliver") == 14 + 3);
    CHECK(expect_standby(standby, {"status"}).at("state") == "following");

    INFO("the periodic check repairs the local copy");
    for (const auto& pack : fs::directory_iterator(copy / "packs")) {
        fs::resize_file(pack, pack.file_size() / 2);
    }
    expect_standby(standby, {"--once", "--check-interval", "0s"});

    interrupt_promotion(standby);
    AmqpClient(standby.amqp_port()).delete_queue("leased");
    CHECK(run_standby(standby, {"promote", "-r", "/mistyped"}).exit_code == 10);
    fs::remove_all(primary.repository());
    const auto promoted = run_standby(standby, {"promote"});
    INFO(promoted.output);
    CHECK(promoted.exit_code == 1);
    CHECK(promoted.line("summary").at("backup") == last);
    CHECK(promoted.line("summary").at("problems").size() == 1);
    CHECK_THAT(promoted.line("error").dump(), Contains("newer ones may exist"));
    CHECK(exported(standby, "policies") == exported(primary, "policies"));
    CHECK(exported(standby, "queues") == exported(primary, "queues"));
    RuleTraffic::check(standby, ledger);
    CHECK(drain(standby, "leased") == numbers(1, 3));

    INFO("an earlier export neither undoes the promotion nor overrides a policy");
    import_definitions(standby, before_promotion.dump());
    CHECK_THAT(standby_error(standby, follow, 2), Contains("was promoted"));
    AmqpClient(standby.amqp_port(), RuleTraffic::vhost).publish("", "quorum.policy", "later");
    RuleTraffic::check(standby, {{"quorum.work", {"later"}}});
    second_act(standby, {.quorum_queue = "leased", .classic_queue = "backlog"});
}

TEST_CASE("a promotion refills each queue with a TTL, as its dry run announces") {
    skip_without_standby();
    const Broker primary;
    const Broker standby;
    AmqpClient client(primary.amqp_port());
    declare(client, "dead", "classic");
    client.bind_queue("dead", "amq.fanout", "");
    set_policy(primary, {"/", "routed", "^routed",
                         R"({"message-ttl": 86400000, "dead-letter-exchange": "amq.fanout"})"});
    set_policy(primary, {"/", "unrouted", "^unrouted",
                         R"({"message-ttl": 86400000, "dead-letter-exchange": "amq.direct"})"});
    set_policy(primary, {"/", "dropping", "^dropping", R"({"message-ttl": 86400000})"});
    const std::map<std::string, int> lengths{{"routed", 20}, {"unrouted", 30}, {"dropping", 40}};
    for (const auto& [queue, length] : lengths) {
        declare(client, queue, "classic");
        publish_numbers(client, queue, 1, length);
    }
    back_up(primary);
    expect_standby(standby, {"--once", "-r", primary.repository()});
    const auto arrivals = [&] {
        return standby
            .eval(R"(
            lists:sum([N || Q <- rabbit_amqqueue:list(),
                            {_, Status} <- rabbit_amqqueue:info(Q, [backing_queue_status]),
                            {next_seq_id, N} <- Status]).)")
            .as_unsigned()
            .value();
    };
    const auto before = arrivals();

    const auto restarting =
        expect_standby(standby, {"promote", "--no-keep-deadlines", "--dry-run"});
    CHECK(restarting.at("to_deliver") == 0);
    const auto rehearsed = expect_standby(standby, {"promote", "--dry-run"});
    const auto promoted = expect_standby(standby, {"promote"});
    CHECK(rehearsed.at("to_deliver") == 90);
    CHECK(arrivals() - before == 90);
    for (const auto& summary : {rehearsed, promoted}) {
        CHECK_THAT(summary.at("notices").dump(), !Contains("routed") && !Contains("dropping"));
    }
    for (const auto& [queue, length] : lengths) {
        CHECK(drain(standby, queue) == numbers(1, length));
    }
    second_act(standby);
}

TEST_CASE("probes do not stop a standby, and --as-is completes one that clients use") {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        skip("probes are recognized from RabbitMQ 3.13 on");
    }
    const Broker primary;
    const Broker standby;
    add_vhost(primary, "unselected");
    const std::vector<std::string> limits{"x-max-length", "x-max-length-bytes"};
    for (const auto& limit : limits) {
        AmqpClient client(primary.amqp_port());
        declare(client, limit, "classic",
                {{limit, {2}},
                 {"x-message-ttl", {86'400'000}},
                 {"x-dead-letter-exchange", {std::string("none")}}});
        publish_numbers(client, limit, 1, 2);
    }
    RuleTraffic traffic(primary);
    traffic.step();
    back_up(primary);
    expect_standby(standby,
                   {"--once", "-r", primary.repository(), "--vhost", "/", "--vhost", "ru*"});
    CHECK(standby.eval(R"(rabbit_vhost:exists(<<"unselected">>).)").is_atom("false"));

    // The primary's queue expires last, and shows when the standby's would have.
    for (const auto* broker : {&standby, &primary}) {
        add_vhost(*broker, "leases");
        allow_guest(*broker, "leases");
        AmqpClient client(broker->amqp_port(), "leases");
        for (const std::string type : {"classic", "quorum"}) {
            declare(client, type, type, {{"x-expires", {20'000}}});
        }
    }
    const auto leases = [](const Broker& broker) {
        return broker.eval(R"(length(rabbit_amqqueue:list(<<"leases">>)).)").as_unsigned();
    };

    probe(standby, "exclusive", true);
    probe(standby, "durable", false);
    probe(standby, "büro", false);
    CHECK(standby
              .eval("ok = rabbit_hot_backup_standby_activity:save(), "
                    "{_, #{queues := Queues}} = rabbit_hot_backup_standby_activity:of_node(), "
                    "length(Queues).")
              .as_unsigned() == 2U);
    INFO("dead letters, as after an interrupted promotion, are no client activity");
    set_policy(standby, {RuleTraffic::vhost, "evict", "classic.capped", R"({"max-length": 0})"});
    wait_for("the eviction", 1min, [&] { return rule_length(standby, "classic.capped") == 0; });
    auto ledger = traffic.step();
    back_up(primary);
    CHECK(expect_standby(standby, {"--once"}).at("round").at("removed") > 0);
    CHECK(AmqpClient(standby.amqp_port()).get("durable") == "2");

    AmqpClient(standby.amqp_port(), RuleTraffic::vhost).publish("", "quorum.slow", "early");
    ledger["quorum.slow"].emplace_back("early");
    for (const auto& limit : limits) {
        AmqpClient(standby.amqp_port()).publish("", limit, "0");
    }
    CHECK_THAT(standby_error(standby, {"--once"}, 1), Contains("stopped following"));
    wait_for("the leases to end", 3min, [&] { return leases(primary) == 0U; });
    CHECK(leases(standby) == 2U);
    fs::remove_all(primary.repository());
    const auto promoted = run_standby(standby, {"promote", "--as-is"});
    CHECK(promoted.exit_code == 1);
    CHECK_THAT(promoted.line("summary").at("problems").dump(),
               Contains("were not dead-lettered") &&
                   Contains("3 messages exceed its length limit") &&
                   Contains("has 2 of its 3 messages"));
    CHECK_THAT(promoted.line("summary").at("notices").dump(), Contains("excluded queues"));
    CHECK(exported(standby, "policies") == exported(primary, "policies"));
    RuleTraffic::check(standby, ledger);
    wait_for("the end of the tracing", 1min, [&] {
        return standby.eval("element(2, erlang:trace_info({rabbit_queue_type, deliver, 4}, meta)).")
            .is_atom("false");
    });
    second_act(standby);
}

TEST_CASE("a deferred queue of a lost primary node keeps its last messages") {
    skip_without_standby();
    Cluster cluster(3);
    const auto& primary = cluster.at(0);
    const Broker standby;
    {
        AmqpClient client(cluster.at(2).amqp_port());
        declare(client, "retry", "classic",
                {{"x-message-ttl", {86'400'000}}, {"x-dead-letter-exchange", {std::string()}}});
        publish_numbers(client, "retry", 1, 3);
    }
    back_up(primary);
    CHECK(expect_standby(standby, {"--once", "-r", primary.repository()}).at("deferred_messages") ==
          3);
    cluster.at(2).stop();
    for (int round = 0; round < 2; ++round) {
        back_up(primary, {"--allow-missing", cluster.at(2).node()});
        CHECK_THAT(standby_error(standby, {"--once"}, 1), Contains("queue retry"));
    }
    fs::remove_all(primary.repository());
    CHECK_THAT(standby_error(standby, {"promote"}, 1), Contains("is promoted"));
    CHECK(drain(standby, "retry") == numbers(1, 3));
    second_act(standby, {.classic_queue = "retry"});
}

}  // namespace failover_cases
